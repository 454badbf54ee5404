using Kv.Actors.Model;

namespace Kv.Actors.Auth;

/// <summary>The keys that one user may read and write, merged over all its roles. Immutable; a check allocates nothing.</summary>
public sealed class KeyAccess
{
    /// <summary>Access to every key, as for the role root and for every caller while auth is disabled.</summary>
    public static readonly KeyAccess All = new(KeyRanges.None, KeyRanges.None) { IsUnlimited = true };

    /// <summary>Access to no key, as for a caller that is not logged in.</summary>
    public static readonly KeyAccess None = new(KeyRanges.None, KeyRanges.None);

    private readonly KeyRanges _read;
    private readonly KeyRanges _write;

    internal KeyAccess(KeyRanges read, KeyRanges write) => (_read, _write) = (read, write);

    /// <summary>Whether every key may be read and written.</summary>
    public bool IsUnlimited { get; private init; }

    /// <summary>Whether every key that a request selects may be read.</summary>
    /// <param name="key">The request's key.</param>
    /// <param name="rangeEnd">End of the range; empty for the key alone.</param>
    public bool CanRead(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd = default) => IsUnlimited || _read.Contain(key, rangeEnd);

    /// <summary>Whether every key that a request selects may be written.</summary>
    /// <param name="key">The request's key.</param>
    /// <param name="rangeEnd">End of the range; empty for the key alone.</param>
    public bool CanWrite(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd = default) => IsUnlimited || _write.Contain(key, rangeEnd);

    /// <summary>Enumerates the parts of a range whose keys may be read, in ascending order.</summary>
    public IEnumerable<KeyRange> ReadableIn(KeyRange range) => IsUnlimited ? [range] : _read.PartsOf(range);

    /// <summary>Combines the access of roles, and shares their memory.</summary>
    internal static KeyAccess OfAll(IReadOnlyList<KeyAccess> roles) => roles is [var only]
        ? only
        : new KeyAccess(KeyRanges.Sharing(roles.Select(static role => role._read)), KeyRanges.Sharing(roles.Select(static role => role._write)));

    /// <summary>Whether at least one key of a range may be written.</summary>
    internal bool CanWriteAny(KeyRange range) => IsUnlimited || _write.PartsOf(range).Any();

    /// <summary>Whether all of the given keys may be read. O(log n) for each permitted range that has any of them.</summary>
    /// <param name="keys">In ascending order.</param>
    public bool CanReadAll(IReadOnlyList<byte[]> keys) => IsUnlimited || _read.ContainAll(keys);

    /// <summary>Whether all of the given keys may be written. O(log n) for each permitted range that has any of them.</summary>
    /// <param name="keys">In ascending order.</param>
    public bool CanWriteAll(IReadOnlyList<byte[]> keys) => IsUnlimited || _write.ContainAll(keys);
}
