using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Persistence.Bolt;

namespace Kv.Actors.Snapshots;

/// <summary>Builds the key store from the chunks of a leader's snapshot as they arrive.</summary>
/// <remarks>
/// Keys make up nearly all of a snapshot, and their records arrive in revision order, the order in which a store loads them. Which leaves belong to the
/// key bucket is known only at the end, so the loader guesses, and verifies the guess then:
/// <code>
///  page       3        4        5        6        7        8
///  leaf of    auth     key      key      lease    meta     buckets
///  taken      –        ✓        ✓        –        –        –           by the form of its records
///  TakeStore           4        5                                     the bucket's own leaves: the same, so the guess was right
/// </code>
/// The store is not visible until then. A wrong guess or an invalid page only costs time: the file is then loaded in the usual way.
/// Not thread-safe.
/// </remarks>
internal sealed class IncrementalSnapshotLoader
{
    private readonly BoltLeafStream _pages = new();
    private readonly List<ulong> _leaves = [];
    private readonly MvccStore _store = new();
    private readonly ValuesInFile? _file;
    private readonly IValueKeeper _values;
    private long _keyBytes;                                    // as if all keys differed

    /// <summary>Creates an empty loader.</summary>
    /// <param name="file">The file that each chunk is written to before it is loaded, if the values stay there; null to copy them into memory.</param>
    public IncrementalSnapshotLoader(ValuesInFile? file = null)
    {
        _file = file;
        _values = file is null ? new ValueSegments() : file;
        _store.BeginRestore();
    }

    /// <summary>The memory of keys at which the loader gives up. The usual load then checks whether they fit.</summary>
    public long MaxKeyBytes { get; init; } = long.MaxValue;

    /// <summary>Whether the loaded content is unusable, because the chunks did not have the expected form or had too many keys.</summary>
    public bool IsInvalid { get; private set; }

    /// <summary>
    /// Loads the next chunk of the body, in the format of <see cref="Kv.Persistence.Checkpoint.SnapshotFile"/>. O(bytes), O(log n)
    /// for each record.
    /// </summary>
    /// <param name="chunk">The next bytes. They are not retained.</param>
    public void Append(ReadOnlySpan<byte> chunk)
    {
        if (IsInvalid)
        {
            return;
        }

        try
        {
            _pages.Append(chunk, Take);
        }
        catch (InvalidDataException)
        {
            IsInvalid = true;                                   // the error is reported when the complete file is opened
        }

        if (_keyBytes > MaxKeyBytes)
        {
            IsInvalid = true;
            _store.BeginRestore();                              // frees the keys
        }
    }

    /// <summary>Returns the store with all keys, still restoring: the caller calls <see cref="MvccStore.EndRestore"/>. Call it once, at the end.</summary>
    /// <param name="whole">The received file, complete and verified. Its branch pages are read.</param>
    /// <returns>Null if the guess was wrong.</returns>
    public MvccStore? TakeStore(BoltReader whole)
    {
        ArgumentNullException.ThrowIfNull(whole);
        if (IsInvalid || whole.Bucket(EtcdSchema.KeyBucket) is not { Inline: null } bucket)
        {
            return null;
        }

        var hasSameLeaves = whole.LeafPages(bucket).SequenceEqual(_leaves);
        return hasSameLeaves ? _store : null;
    }

    private void Take(BoltLeaf leaf)
    {
        if (leaf.Count == 0 || !leaf.TryRead(0, out var first, out _) || !EtcdSchema.IsRecordKey(first))
        {
            return;
        }

        for (var i = 0; i < leaf.Count; i++)
        {
            var isRecord = leaf.TryRead(i, out var key, out var value);
            _file?.MessageOffset = leaf.OffsetOf(value);
            if (!isRecord || !EtcdSchema.TryReadRecord(key, value, _values, out var version))
            {
                throw new InvalidDataException($"page {leaf.Id} has a record that is not a key record");
            }

            _store.Restore(version);
            _keyBytes += KeyMemory.OfSlot(version) + KeyMemory.OfVersion(version);
        }

        _leaves.Add(leaf.Id);
    }
}
