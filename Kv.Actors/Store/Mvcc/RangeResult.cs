using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The result of a range query. Immutable; versions are shared with the store.</summary>
public sealed class RangeResult
{
    private readonly KeyVersion[] _kvs;
    private readonly int _length;

    internal RangeResult(KeyVersion[] kvs, int length, long count, bool more, long revision)
    {
        _kvs = kvs;
        _length = length;
        Count = count;
        More = more;
        Revision = revision;
    }

    /// <summary>The live versions in the requested order.</summary>
    public ReadOnlySpan<KeyVersion> Kvs => _kvs.AsSpan(0, _length);

    /// <summary>Number of keys in the range at the revision read, regardless of the limit and the bounds.</summary>
    public long Count { get; }

    /// <summary>Whether the limit has truncated the result.</summary>
    public bool More { get; }

    /// <summary>The store's newest revision when it was read, not the requested one.</summary>
    public long Revision { get; }
}
