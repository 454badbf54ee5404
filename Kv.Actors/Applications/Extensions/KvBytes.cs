using System.Text;

namespace Kv.Actors.Extensions;

/// <summary>The immutable bytes of a key or a value. A string converts to its UTF-8 bytes.</summary>
/// <remarks>Extensions use this type, and programs outside the server <c>Kv.Client.KvBytes</c>. Convert with <see cref="Memory"/>.</remarks>
/// <example><code>
/// KvBytes text = "red";
/// KvBytes picture = await File.ReadAllBytesAsync("photo.jpg");
/// Console.WriteLine($"{text}, and {picture.Length} bytes from {picture.Span[0]} on; a copy: {picture.ToArray()}");
/// KvBytes same = picture.Memory;
/// </code></example>
public readonly struct KvBytes : IEquatable<KvBytes>
{
    private readonly ReadOnlyMemory<byte> _bytes;

    internal KvBytes(ReadOnlyMemory<byte> bytes) => _bytes = bytes;

    /// <summary>The bytes.</summary>
    public ReadOnlySpan<byte> Span => _bytes.Span;

    /// <summary>The bytes as memory, which can be stored.</summary>
    public ReadOnlyMemory<byte> Memory => _bytes;

    /// <summary>Number of bytes.</summary>
    public int Length => _bytes.Length;

    /// <summary>The text's UTF-8 bytes.</summary>
    /// <exception cref="ArgumentException">The text is invalid: it contains half a surrogate pair.</exception>
    public static implicit operator KvBytes(string text) => new(StrictUtf8.GetBytes(text));

    /// <summary>A copy of the bytes.</summary>
    public static implicit operator KvBytes(byte[] bytes) => new(bytes.AsSpan().ToArray());

    /// <summary>A copy of the bytes.</summary>
    public static implicit operator KvBytes(ReadOnlyMemory<byte> bytes) => new(bytes.ToArray());

    /// <summary>Compares content.</summary>
    public static bool operator ==(KvBytes left, KvBytes right) => left.Equals(right);

    /// <summary>Compares content.</summary>
    public static bool operator !=(KvBytes left, KvBytes right) => !left.Equals(right);

    /// <summary>A copy of the bytes.</summary>
    public byte[] ToArray() => _bytes.ToArray();

    /// <summary>The bytes read as UTF-8.</summary>
    public override string ToString() => Encoding.UTF8.GetString(_bytes.Span);

    /// <inheritdoc/>
    public bool Equals(KvBytes other) => _bytes.Span.SequenceEqual(other._bytes.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is KvBytes other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(_bytes.Span);
        return hash.ToHashCode();
    }
}
