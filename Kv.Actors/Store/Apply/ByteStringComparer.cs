using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;

namespace Kv.Actors.Apply;

/// <summary>Compares byte strings by content, with hashes that cannot be predicted from outside the process.</summary>
/// <remarks>
/// Protobuf's own hash is the same everywhere: a client could choose thousands of keys with one hash, each of which is then compared with all others.
/// </remarks>
internal sealed class ByteStringComparer : IEqualityComparer<ByteString>
{
    public static readonly ByteStringComparer Instance = new();

    /// <inheritdoc/>
    public bool Equals(ByteString? x, ByteString? y) => x == y;

    /// <inheritdoc/>
    public int GetHashCode([DisallowNull] ByteString obj)
    {
        var hash = default(HashCode);
        hash.AddBytes(obj.Span);
        return hash.ToHashCode();
    }
}
