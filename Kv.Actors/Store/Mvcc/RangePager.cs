using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Reads a range of one root in chunks that fit into a message, for RangeStream.</summary>
/// <remarks>
/// The first chunk holds up to 10 keys. The number doubles after a chunk below half the target size, and halves after one above
/// twice that size. Later writes are not seen. Source: docs/reference/semantics/kv.md §4.
/// </remarks>
public sealed class RangePager
{
    private const long FirstChunkKeys = 10;
    private readonly MvccRoot _root;
    private readonly RangeQuery _query;
    private readonly long _aimBytes;
    private readonly long _revision;
    private readonly IEnumerator<KeyVersion> _versions;
    private long _left;
    private long _sent;
    private long _chunkKeys = FirstChunkKeys;

    private RangePager(MvccRoot root, in RangeQuery query, long aimBytes)
    {
        _root = root;
        _query = query;
        _aimBytes = aimBytes;
        _revision = query.Revision <= 0 ? root.CurrentRevision : query.Revision;
        _versions = root.LiveAt(query.Keys, _revision).GetEnumerator();
        _left = query.Limit > 0 ? query.Limit : long.MaxValue;
    }

    /// <summary>Number of keys in the whole range at the revision read, known after the first chunk.</summary>
    public long Count { get; private set; }

    /// <summary>Whether the limit has truncated the range, known after the last chunk.</summary>
    public bool More { get; private set; }

    /// <summary>Whether the last chunk was returned.</summary>
    public bool IsDone { get; private set; }

    /// <summary>Starts reading at a root. Fails like a range, and also if the query has a sort order or revision bounds.</summary>
    /// <param name="root">The root, which is read to the end regardless of later changes.</param>
    /// <param name="query">A count-only query is answered by <see cref="MvccRoot.Range"/> instead.</param>
    /// <param name="aimBytes">The target size of a chunk's keys and values.</param>
    public static Outcome<RangePager> Begin(MvccRoot root, in RangeQuery query, long aimBytes)
    {
        if (!query.IsNaturalOrder)
        {
            return KvError.RangeStreamSort;
        }

        if (query.HasBounds)
        {
            return KvError.RangeStreamFilter;
        }

        if (root.IsPartial)
        {
            return KvError.TakeoverCopying;
        }

        var pager = new RangePager(root, query, aimBytes);
        if (pager._revision > root.CurrentRevision)
        {
            return KvError.FutureRev;
        }

        return root.IsCompacted(pager._revision) ? KvError.Compacted : pager;
    }

    /// <summary>Returns the next chunk; empty only if the whole range is. Call it until <see cref="IsDone"/>.</summary>
    public RangeResult Next()
    {
        if (IsDone)
        {
            throw new InvalidOperationException("range stream read past its last chunk");
        }

        if (_sent == 0)
        {
            Count = _root.Range(_query with { CountOnly = true }).Value!.Count;        // Begin has checked the revision
            _left = Math.Min(_left, Count);
        }

        var rest = Count - _sent;
        var kvs = new KeyVersion[Math.Min(_chunkKeys, _left)];
        for (var i = 0; i < kvs.Length; i++)
        {
            kvs[i] = _versions.MoveNext() ? _versions.Current : throw new InvalidOperationException($"a range of {Count} keys ended after {_sent + i}");
        }

        _sent += kvs.Length;
        _left -= kvs.Length;
        IsDone = _left == 0;
        More = IsDone && _sent < Count;
        Resize(kvs);
        return new RangeResult(kvs, kvs.Length, rest, more: _sent < Count, _root.CurrentRevision);
    }

    private void Resize(ReadOnlySpan<KeyVersion> kvs)
    {
        var bytes = 0L;
        foreach (var kv in kvs)
        {
            bytes += kv.Key.Length + kv.ValueLength;
        }

        if (bytes < _aimBytes / 2)
        {
            _chunkKeys *= 2;
        }
        else if (bytes > _aimBytes * 2)
        {
            _chunkKeys = Math.Max(1, _chunkKeys / 2);
        }
    }
}
