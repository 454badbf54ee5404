using Google.Protobuf;

namespace Kv.Client;

/// <summary>A set of keys: a single key, all keys with a prefix, or all keys between two.</summary>
/// <remarks>Text and bytes convert to the range of that single key.</remarks>
/// <example><code>
/// await kv.DeleteAsync("greeting");                        // one key
/// await kv.ListAsync(KvRange.Prefix("services/"));         // all that begin with it
/// await kv.CountAsync(KvRange.All);
/// var january = KvRange.Between("orders/2026-01", "orders/2026-02");
/// var since = KvRange.From("orders/2026-02");
/// Console.WriteLine($"from {january.Start} to before {january.End}: {january.Contains("orders/2026-01-17")}, {since.Contains("orders/2026-01-17")}");
/// </code></example>
public readonly struct KvRange : IEquatable<KvRange>
{
    private static readonly byte[] _zero = [0];

    private KvRange(KvBytes start, KvBytes end) => (Start, End) = (start, end);

    /// <summary>All keys.</summary>
    public static KvRange All { get; } = new(_zero, _zero);

    /// <summary>The first key.</summary>
    public KvBytes Start { get; }

    /// <summary>The first key after the range; empty for a single key, a zero byte for an open end.</summary>
    public KvBytes End { get; }

    /// <summary>The one key <paramref name="key"/>.</summary>
    public static implicit operator KvRange(string key) => new(key, default);

    /// <inheritdoc cref="op_Implicit(string)"/>
    public static implicit operator KvRange(KvBytes key) => new(key, default);

    /// <inheritdoc cref="op_Implicit(string)"/>
    public static implicit operator KvRange(byte[] key) => new(key, default);

    /// <inheritdoc cref="op_Implicit(string)"/>
    public static implicit operator KvRange(ReadOnlySpan<byte> key) => new(key, default);

    /// <inheritdoc cref="op_Implicit(string)"/>
    public static implicit operator KvRange(ReadOnlyMemory<byte> key) => new(key, default);

    /// <inheritdoc cref="op_Implicit(string)"/>
    public static implicit operator KvRange(Memory<byte> key) => new(key, default);

    /// <summary>Compares both ends.</summary>
    public static bool operator ==(KvRange left, KvRange right) => left.Equals(right);

    /// <summary>Compares both ends.</summary>
    public static bool operator !=(KvRange left, KvRange right) => !left.Equals(right);

    /// <summary>All keys that begin with <paramref name="prefix"/>.</summary>
    public static KvRange Prefix(KvBytes prefix)
    {
        var last = prefix.Span.LastIndexOfAnyExcept((byte)0xFF);
        if (last < 0)
        {
            return prefix.Length == 0 ? All : From(prefix);
        }

        var end = prefix.Span[..(last + 1)].ToArray();
        end[last]++;
        return new(prefix, new KvBytes(end));
    }

    /// <summary>All keys from <paramref name="start"/> on.</summary>
    public static KvRange From(KvBytes start) => new(start.Length == 0 ? _zero : start, _zero);

    /// <summary>All keys from <paramref name="start"/> up to, but not including, <paramref name="end"/>.</summary>
    /// <exception cref="ArgumentException"><paramref name="end"/> is empty, which would mean one key.</exception>
    public static KvRange Between(KvBytes start, KvBytes end)
    {
        if (end.Length == 0)
        {
            throw new ArgumentException("A range needs an end; use KvRange.From for an open-ended range.", nameof(end));
        }

        return new(start.Length == 0 ? _zero : start, end);
    }

    /// <summary>Whether a key lies in the range.</summary>
    public bool Contains(KvBytes key) =>
        End.Length == 0 ? key == Start : key >= Start && (End.Span.SequenceEqual(_zero) || key < End);

    /// <summary>The range in the protocol's form: with an end, or without one for a single key.</summary>
    internal static KvRange Of(ByteString start, ByteString end) => end.IsEmpty ? start.Memory : Between(start.Memory, end.Memory);

    /// <summary>The part of the range after one of its keys.</summary>
    internal KvRange After(KvBytes key) => new(new KvBytes((byte[])[.. key.Span, 0]), End);

    /// <inheritdoc/>
    public bool Equals(KvRange other) => Start == other.Start && End == other.End;

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is KvRange other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Start, End);

    /// <summary>Both ends as text.</summary>
    public override string ToString() => End.Length == 0 ? Start.ToString() : $"[{Start}, {End})";
}
