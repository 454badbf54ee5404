using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Kv.Actors.Auth;

/// <summary>The logins that one user has ended. Replicated and immutable.</summary>
/// <remarks>Nothing expires, so no clock can revive a token. Instead, the logout after <see cref="MaxLogins"/> others ends all tokens of the user.</remarks>
/// <param name="Logins">The results of <see cref="LoginOf"/>.</param>
/// <param name="FirstRevision">The tokens of earlier auth revisions have all ended.</param>
internal sealed record Logouts(ImmutableSortedSet<ulong> Logins, ulong FirstRevision)
{
    public const int MaxLogins = 1024;

    public static readonly Logouts None = new([], 0);

    /// <summary>Returns the number that identifies the login of a simple token or a JWT. It is never 0, and does not reveal the token.</summary>
    /// <remarks>The part after the last dot is left out, because an index or a signature has several valid spellings.</remarks>
    public static ulong LoginOf(string token)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        var identifying = token.AsSpan(0, Math.Max(0, token.LastIndexOf('.')));
        SHA256.HashData(MemoryMarshal.AsBytes(identifying), hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash) | 1;
    }

    /// <summary>Whether the token of a caller has ended.</summary>
    public bool Has(AuthCaller caller) => caller.Revision < FirstRevision || Logins.Contains(caller.Login);
}
