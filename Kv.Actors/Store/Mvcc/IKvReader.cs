using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>A readable state: a published root, or a transaction that sees its own writes.</summary>
public interface IKvReader
{
    /// <summary>The newest main revision of this state.</summary>
    long CurrentRevision { get; }

    /// <summary>The compact revision, below which reads fail; -1 if nothing was ever compacted.</summary>
    long CompactRevision { get; }

    /// <summary>The revisions at which reads fail too.</summary>
    internal SkippedRevisions Skipped => SkippedRevisions.None;

    /// <summary>The key's newest version, or null when it does not exist. O(log n).</summary>
    KeyVersion? Get(ReadOnlySpan<byte> key);

    /// <summary>Reads a range. Errors: <see cref="KvError.FutureRev"/>, <see cref="KvError.Compacted"/>.</summary>
    Outcome<RangeResult> Range(in RangeQuery query);

    /// <summary>The first live key of a range, in ascending order, that passes a test; null if none does. Does not read beyond that key.</summary>
    KeyVersion? Find(KeyRange range, Func<KeyVersion, bool> test);

    /// <summary>Counts the keys that a read of a range would visit, including deleted ones. Costs one step per key.</summary>
    long CountReads(in RangeQuery query);
}
