using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Mvcc;

/// <summary>The multi-version key-value store: one writer, and any number of readers of <see cref="Root"/>.</summary>
/// <remarks>
/// A batch is any number of transactions and compaction steps followed by <see cref="Publish"/>. Within it the tree's nodes are
/// copied once each; nothing of it is seen by readers before it is published. See README.md for a worked example.
/// </remarks>
public sealed partial class MvccStore
{
    /// <summary>A batch should end once it has added this many bytes, so that its values can move to files.</summary>
    internal const long BatchBytes = 4 << 20;

    private readonly WriteTxn _txn;
    private readonly ValueSegments _values = new();
    private List<KeyVersion> _fresh = [];
    private KeyTree _tree = new();
    private HistoryLog _history = new();
    private long _current = 1;
    private long _compact = -1;
    private long _finishedCompact = -1;
    private SkippedRevisions _skipped = SkippedRevisions.None;
    private long _records;
    private long _recordBytes;
    private long _gainedBeforeBatch;
    private long _eventBytes;
    private long _keyMemoryBytes;
    private long _loneTombstoneBytes;
    private long _deletionBytes;
    private LoadedKeys? _loadedKeys;                           // only during a restore
    private bool _changed;
    private bool _isPartial;
    private volatile MvccRoot _root;

    /// <summary>An empty store at revision 1.</summary>
    public MvccStore()
    {
        _txn = new WriteTxn(this);
        _root = Snapshot();
        _tree.Seal();
    }

    /// <summary>The newest published state, readable from any thread.</summary>
    public MvccRoot Root => _root;

    /// <summary>Newest main revision, published or not. Writer only.</summary>
    public long CurrentRevision => _current;

    /// <summary>Compact revision, published or not. Writer only.</summary>
    public long CompactRevision => _compact;

    /// <summary>The revisions that were left out, published or not. Writer only.</summary>
    internal SkippedRevisions Skipped => _skipped;

    /// <summary>Revision of the newest record, published or not; zero without any. Writer only.</summary>
    public Revision LastRecord => _history.Last;

    /// <summary>Counts and sizes, published or not. Writer only.</summary>
    public MvccStats Stats => new(_tree.Live, _records, _recordBytes)
    {
        EventBytes = _eventBytes,
        Leases = _leases,
        KeyMemoryBytes = _keyMemoryBytes,
        LoneTombstoneBytes = _loneTombstoneBytes,
        DeletionBytes = _deletionBytes,
    };

    /// <summary>The size of all records that transactions have added. A compaction does not lower it. Writer only.</summary>
    internal long GainedBytes { get; private set; }

    /// <summary>Whether the changes since the last <see cref="Publish"/> have reached <see cref="BatchBytes"/>. Writer only.</summary>
    internal bool IsBatchFull => GainedBytes - _gainedBeforeBatch >= BatchBytes;

    /// <summary>Takes the values of a batch beyond twice <see cref="BatchBytes"/>, because one entry can add any amount. Null keeps them in memory.</summary>
    internal IValueOverflow? Overflow { get; set; }

    /// <summary>Whether a key exists, published or not. Writer only.</summary>
    internal bool Contains(ReadOnlySpan<byte> key) => _txn.Get(key) is not null;

    /// <summary>Opens the write transaction. It must be ended before the next one begins.</summary>
    public WriteTxn BeginTxn()
    {
        _txn.Begin(_current);
        return _txn;
    }

    /// <summary>Opens the write transaction of a main revision that another store assigned. Revisions between that and the current one stay empty.</summary>
    public WriteTxn BeginTxnAt(long revision)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(revision, _current);
        _txn.Begin(revision - 1);
        return _txn;
    }

    /// <summary>Returns the changes since the last call in revision order, also those that a compaction has removed since.</summary>
    public IReadOnlyList<KeyVersion> TakeChanges()
    {
        if (_fresh.Count == 0)
        {
            return [];
        }

        var taken = _fresh;
        _fresh = [];
        return taken;
    }

    /// <summary>Publishes all changes since the last call at once and returns the new root.</summary>
    public MvccRoot Publish()
    {
        if (_txn.IsOpen)
        {
            throw new InvalidOperationException($"published inside the transaction begun at revision {_current}");
        }

        _gainedBeforeBatch = GainedBytes;
        if (_changed)
        {
            _changed = false;
            BoundRemovals();
            _root = Snapshot();
            _tree.Seal();
        }

        return _root;
    }

    /// <summary>Whether a checkpoint is being loaded: <see cref="BeginRestore"/> was called and <see cref="EndRestore"/> was not.</summary>
    public bool IsRestoring { get; private set; }

    /// <summary>Replaces the content by a checkpoint's records and publishes it.</summary>
    /// <param name="records">In revision order. Those a compaction at <paramref name="compactRevision"/> would remove are dropped.</param>
    /// <param name="compactRevision">Compaction recorded last, finished or not; -1 if there was none.</param>
    /// <returns>The published root. Its revision is the last record's or the compaction's, whichever is later.</returns>
    /// <exception cref="InvalidDataException">Records out of order.</exception>
    public MvccRoot Restore(IEnumerable<KeyVersion> records, long compactRevision)
    {
        ArgumentNullException.ThrowIfNull(records);
        BeginRestore();
        foreach (var record in records)
        {
            Restore(record);
        }

        return EndRestore(compactRevision);
    }

    /// <summary>Drops the content before a checkpoint is loaded. Readers keep their roots.</summary>
    public void BeginRestore()
    {
        _tree = new KeyTree();
        _history = new HistoryLog();
        _jobs.Clear();
        (_removals, _removalCount, _hasNewRemovals) = (new RemovalLog(), 0, false);
        (_records, _recordBytes, _eventBytes, _current) = (0, 0, 0, 0);
        _keyMemoryBytes = 0;
        _loneTombstoneBytes = 0;
        _deletionBytes = 0;
        _loadedKeys = null;
        _skipped = SkippedRevisions.None;
        ClearAccounts();
        IsRestoring = true;
    }

    /// <summary>Adds the next record, in revision order. A record without a key only raises the revision and is not kept. O(1).</summary>
    /// <exception cref="InvalidDataException">It does not come after the one before.</exception>
    public void Restore(KeyVersion record)
    {
        ArgumentNullException.ThrowIfNull(record);
        if (!IsRestoring)
        {
            throw new InvalidOperationException($"checkpoint record {record.Revision} arrived while no checkpoint is being restored");
        }

        Take(record);
    }

    /// <summary>
    /// Drops the content in order to copy another store, whose records follow through <see cref="Copy"/>. Unlike a restore, a copy is published as it grows,
    /// and can be saved in between.
    /// </summary>
    public void BeginCopy()
    {
        BeginRestore();
        _fresh = [];
        (IsRestoring, _current, _compact, _finishedCompact) = (false, 1, -1, -1);
        ContinueCopy();
    }

    /// <summary>Treats a restored checkpoint as an incomplete copy.</summary>
    public void ContinueCopy() => (_isPartial, _changed) = (true, true);

    /// <summary>Adds the next record of a copy, as <see cref="Restore(KeyVersion)"/> does, but in O(log n). Watchers are not notified.</summary>
    /// <exception cref="InvalidDataException">It does not come after the one before.</exception>
    public void Copy(KeyVersion record)
    {
        ArgumentNullException.ThrowIfNull(record);
        Take(record);
        (_current, _changed) = (Math.Max(_current, record.ModRevision), true);
    }

    /// <summary>Ends a copy as <see cref="EndRestore"/> ends a restore.</summary>
    public MvccRoot EndCopy(long compactRevision)
    {
        _isPartial = false;
        return EndRestore(compactRevision);
    }

    private void Take(KeyVersion record)
    {
        if (record.Revision <= LastRecord)
        {
            throw new InvalidDataException($"record {record.Revision} follows {LastRecord}");
        }

        if (record.Key.Length == 0)
        {
            _current = Math.Max(_current, record.ModRevision);
            return;
        }

        if (IsRestoring)
        {
            _loadedKeys ??= new LoadedKeys();
            _loadedKeys.Add(record, _history);
        }
        else
        {
            Append(record);
        }

        Count(record, 1);
    }

    /// <summary>Ends a restore: builds the tree without the records that the compaction has removed, and publishes.</summary>
    /// <param name="compactRevision">Compaction recorded last, finished or not; -1 if there was none.</param>
    /// <returns>The published root. Its revision is the last record's or the compaction's, whichever is later.</returns>
    public MvccRoot EndRestore(long compactRevision)
    {
        var slots = _loadedKeys?.Slots ?? [];
        _loadedKeys = null;
        _current = Math.Max(Math.Max(1, _current), Math.Max(LastRecord.Main, compactRevision));
        (_compact, _finishedCompact) = (compactRevision, compactRevision);
        if (IsRestoring)
        {
            _tree = BuildTree(slots, compactRevision);
        }
        else
        {
            var all = _history.View;
            for (var (i, end) = (0, all.IndexOf(compactRevision + 1)); i < end; i++)
            {
                Trim(all.KeyAt(i), compactRevision);
            }
        }

        DropHistoryBelow(compactRevision);
        IsRestoring = false;
        _changed = true;
        return Publish();
    }

    private KeyTree BuildTree(List<object> slots, long compactRevision)
    {
        var builder = new KeyTreeBuilder();
        foreach (var slot in KeyOrder.Sort(slots))
        {
            if (RemoveOldest(slot, Superseded(slot, compactRevision, _history.View)) is { } left)
            {
                builder.Add(left);
                CountSlot(KeySlot.Key(left), before: null, left);
            }
        }

        return builder.Build();
    }

    private MvccRoot Snapshot() => new(_tree.Root, _history.View, _current, _compact, _finishedCompact, Stats, _removals)
    {
        IsPartial = _isPartial,
        RemovalCount = _removalCount,
        Skipped = _skipped,
    };

    /// <summary>Adds a put to tree and history. Returns the live version it replaces.</summary>
    private ValuePlace Keep(ReadOnlyMemory<byte> value)
    {
        var overflows = GainedBytes - _gainedBeforeBatch >= 2 * BatchBytes && !value.IsEmpty;
        var inFile = overflows ? Overflow?.TryAdd(value.Span, Crc32C.Compute(value.Span)) : null;
        return inFile ?? _values.Add(value);
    }

    private KeyVersion? Put(byte[] key, in ValuePlace place, Revision mod, LeaseId lease)
    {
        var slot = _tree.Open(key);
        if (slot is null)
        {
            var first = new KeyVersion(key, place, mod, mod.Main, 1, lease);
            Extend(slot, first);
            Note(first);
            return null;
        }

        var newest = KeySlot.Newest(slot);
        var previous = newest.IsTombstone ? null : newest;
        var version = previous is null
            ? new KeyVersion(newest.Key, place, mod, mod.Main, 1, lease)
            : new KeyVersion(newest.Key, place, mod, previous.CreateRevision, previous.Version + 1, lease);
        Extend(slot, version);
        Note(version);
        return previous;
    }

    /// <summary>Marks a live key deleted.</summary>
    private void Delete(byte[] key, Revision mod)
    {
        var slot = _tree.Open(key) ?? throw new InvalidOperationException("deleted a key that is not there");
        var tombstone = KeyVersion.Tombstone(key, mod);
        Extend(slot, tombstone);
        Note(tombstone);
    }

    /// <summary>Adds a copied record to tree and history.</summary>
    private void Append(KeyVersion record)
    {
        var slot = _tree.Open(record.Key);
        if (slot is not null)
        {
            record.ShareKey(KeySlot.Key(slot));
        }

        Extend(slot, record);
    }

    /// <summary>Adds a version to the history, and to the slot that the tree has opened; null if it has not found the key.</summary>
    private void Extend(object? slot, KeyVersion version)
    {
        var extended = _history.Add(slot, version);
        if (slot is null)
        {
            _tree.Insert(extended, !version.IsTombstone);
        }
        else
        {
            _tree.Replace(extended, !version.IsTombstone);
        }

        CountSlot(version.Key, slot, extended);
    }

    private void Note(KeyVersion change)
    {
        var before = _recordBytes;
        _fresh.Add(change);
        Count(change, 1);
        GainedBytes += _recordBytes - before;
        _changed = true;
    }
}
