using System.Collections.Frozen;
using System.Runtime.InteropServices;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>Decides which values stay in memory and which are read from checkpoints or the log, and moves them.</summary>
/// <remarks>
/// <code>
///  segments    [ a · · b ][ c d · e ][ f g h i ]      a dot is a value that compaction has removed
///  all fit     [ c d · e ][ f g h i ][ a b ]          sparse segments are emptied into new ones
///  they do not             [ f g h i ]                the newest stay; a b c d e are in the checkpoint
///  later                   [ j k l m ]                f g h i are in the log, until the next checkpoint has them
/// </code>
/// Memory use is therefore bounded, regardless of the size of the store. All roots share the versions, so every reader finds a value in its new
/// place, and a read in progress keeps the old segment or file alive. The garbage collector closes a deleted file
/// once no version refers to it.
/// <para>
/// With incremental checkpoints, a store that does not fit keeps only the values since the last checkpoint in memory. The log is then needed only
/// if checkpoints fall behind. Values that the log does not have go to <see cref="SpilledValues"/>.
/// </para>
/// </remarks>
/// <param name="disk">The disk with the checkpoints.</param>
/// <param name="memoryBytes">The approximate size of the values that stay in memory. A smaller store stays in memory entirely.</param>
internal sealed class ValuePlacement(IDisk disk, long memoryBytes)
{
    private const long WorthCollecting = 32 << 20, WorthCollectingWhenShort = 1 << 20, MaxBytesPerMark = 8 << 20;

    /// <summary>A full collection costs as much as the heap is large, so one is started only for this part of the heap or of the store's files.</summary>
    private const int CollectedPart = 8;

    /// <summary>Limits the objects for packed versions while their values are searched in the log.</summary>
    private const int ChangesAtOnce = 64 * 1024;

    /// <summary>A running member's writes are not delayed for fewer bytes of unmoved values.</summary>
    private const long LeastBacklogBytes = 12 << 20;

    private readonly Lock _moving = new();                     // one thread moves values at a time
    private long _unmarked;                                    // bytes applied since the last mark, and since values were last moved to the log
    private long _unmoved;
    private long _unsaved;                                     // bytes applied since the last incremental checkpoint
    private long _freedMemory;                                 // since the last collection that this class began
    private long _deletedFiles;
    private long _loggedTo;                                    // changes up to this revision are in a file, or were not found in the log
    private volatile bool _isMovingToLog;

    /// <summary>Returns a smaller size of the values in memory while the member needs the rest; otherwise null.</summary>
    public Func<long?> ShrinksTo { get; set; } = static () => null;

    /// <summary>Whether the member has no room for a backlog of unmoved values.</summary>
    public Func<bool> IsMemoryFull { get; set; } = static () => false;

    /// <summary>The size of the values that may stay in memory now.</summary>
    public long MemoryBytes => ShrinksTo() ?? memoryBytes;

    /// <summary>The bytes that always stay in memory. Older values move after as many new bytes.</summary>
    private long NewestBytes => MemoryBytes * 3 / 8;

    /// <summary>The log; null to keep values in memory until the next checkpoint.</summary>
    public LoggedValues? Log { get; set; }

    /// <summary>The files for values that the log does not have; null to keep those in memory until the next checkpoint.</summary>
    public SpilledValues? Spilled { get; private set; }

    /// <summary>Creates the reader of a file of the log. Without it, every failed read stops the node.</summary>
    public Func<IDiskFile, ValueFile>? LogReader { get; set; }

    /// <summary>The segments and the files of the log that values are read from.</summary>
    public OpenValueFiles OpenFiles { get; } = new(FullCollection.Begin);

    /// <summary>Called on any thread when a read fails, or a value in memory has changed. The node must then stop.</summary>
    public Action<Exception>? ReadFailed { get; set; }

    /// <summary>Chooses the directory of <see cref="Spilled"/>.</summary>
    public void SpillTo(string directory) => Spilled = new SpilledValues(disk, directory, file => ValuesIn(OpenFiles.Track(file)));

    /// <summary>Whether a checkpoint would free memory that the member needs. Without writes, nothing else moves the values.</summary>
    /// <param name="saved">The segments of the last checkpoint; null if there is none.</param>
    public bool WantsCheckpoint(MvccRoot root, SavedSegments? saved)
    {
        var savedInMemory = saved is { InUse.Count: 0 } ? saved.LiveWeight : 0;
        var inMemory = savedInMemory + Math.Min(Interlocked.Read(ref _unsaved), Volatile.Read(ref _unmoved));
        return ShrinksTo() is { } bytes && root.Stats.RecordBytes > bytes && inMemory > bytes;
    }

    /// <summary>Prepares to load a state whose values stay in its file.</summary>
    /// <param name="path">A verified checkpoint or received snapshot. It may be deleted while values are read from it.</param>
    /// <param name="bytes">Its size.</param>
    /// <returns>Null if all values fit into memory.</returns>
    public ValuesInFile? Open(string path, long bytes) => bytes <= MemoryBytes ? null : new ValuesInFile(OpenFile(path));

    /// <summary>Counts applied bytes, and starts moving older values to the log once enough have accumulated. Call it on the store's thread.</summary>
    /// <param name="root">The state with these changes.</param>
    /// <param name="bytes">The bytes that they have added to the store or the log, whichever is more.</param>
    /// <param name="isReplay">Whether they were in the log when the node started.</param>
    /// <param name="executor">Moves the values. If it is far behind, the call moves them itself.</param>
    /// <param name="expectsCheckpoint">Whether checkpoints are incremental, and so usually take the values before memory is full.</param>
    public void Applied(MvccRoot root, long bytes, bool isReplay, BackgroundExecutor executor, bool expectsCheckpoint = false)
    {
        if (Log is not { } log)
        {
            return;
        }

        _unmarked += bytes;
        _unmoved += bytes;
        if (!isReplay && _unmarked >= Math.Min(MaxBytesPerMark, NewestBytes / 4))
        {
            log.Mark(root.CurrentRevision);
            _unmarked = 0;
        }

        var unsaved = Interlocked.Add(ref _unsaved, bytes);
        var waitsForCheckpoint = expectsCheckpoint && unsaved < MemoryBytes;
        if (waitsForCheckpoint || _unmoved < NewestBytes || root.Stats.RecordBytes <= MemoryBytes)
        {
            return;
        }

        if (!_isMovingToLog)
        {
            _unmoved = 0;
            _isMovingToLog = true;
            executor.Run("values to the log", () =>
            {
                MoveToLogOrStop(root, log);
                _isMovingToLog = false;
            });
        }
        else if (_unmoved >= (isReplay || IsMemoryFull() ? MemoryBytes : Math.Max(MemoryBytes, LeastBacklogBytes)))
        {
            _unmoved = 0;
            MoveToLogOrStop(root, log);                        // large writes can outpace the background work until the memory is full
        }
    }

    /// <summary>Moves the values of a state that was just written as a checkpoint. O(records); may run concurrently with the writer and readers.</summary>
    /// <param name="root">The state.</param>
    /// <param name="records">All its records, in order.</param>
    /// <param name="path">The checkpoint.</param>
    /// <exception cref="DamagedFileException">The file differs from the written data. Versions that were already moved stay valid.</exception>
    public void Place(MvccRoot root, IReadOnlyList<KeyVersion> records, string path)
    {
        lock (_moving)
        {
            var (stay, rest, total) = Choose(records);
            if (rest > 0 && total <= MemoryBytes)
            {
                Move(records, stay);
            }
            else if (rest > 0)
            {
                MoveToFile(records, stay, path);
            }

            FreeOlderFiles(root, path);
            OpenFiles.Saved(segments: FrozenSet<string>.Empty, isShort: false);
            CollectAfterCheckpoint(rest);
        }
    }

    /// <summary>Moves the values of a store that fits into memory out of files and sparse arrays, after an incremental checkpoint. O(records).</summary>
    public void KeepInMemory(MvccRoot root)
    {
        lock (_moving)
        {
            var records = root.StoredAfter(default);
            var (stay, rest, _) = Choose(records);
            if (rest > 0)
            {
                Move(records, stay);
            }

            Interlocked.Exchange(ref _unsaved, 0);
            CollectAfterCheckpoint(rest);
        }
    }

    /// <summary>Replaces values with references into the file of a verified segment.</summary>
    /// <param name="records">Its records, each with the offset and checksum of its value.</param>
    public void MoveTo(ValueFile file, IEnumerable<(KeyVersion Record, long Offset, uint Checksum)> records)
    {
        lock (_moving)
        {
            foreach (var (record, offset, checksum) in records)
            {
                if (record.ValueLength > 0)
                {
                    _freedMemory += record.InFile is null ? record.ValueLength : 0;
                    record.MoveValue(file.PlaceOf(offset, record.ValueLength, checksum));
                }
            }
        }
    }

    /// <summary>Records that all values of a state are read from segments.</summary>
    public void Saved(MvccRoot root)
    {
        lock (_moving)
        {
            _loggedTo = Math.Max(_loggedTo, root.CurrentRevision - 1);
            Interlocked.Exchange(ref _unsaved, 0);
            CollectAfterCheckpoint(0);
        }
    }

    /// <summary>Records that segments were deleted. Their space returns once the garbage collector has closed them.</summary>
    /// <param name="bytes">Their size.</param>
    /// <param name="storeBytes">The size of the store.</param>
    /// <param name="isIdle">Whether no more deletions are expected soon.</param>
    /// <param name="isShort">Whether the disk is nearly full.</param>
    public void FilesDeleted(long bytes, long storeBytes, bool isIdle, bool isShort = false)
    {
        lock (_moving)
        {
            var worthBytes = Math.Max(WorthCollecting, isIdle ? 0 : storeBytes / CollectedPart);
            _deletedFiles += bytes;
            var threshold = isShort ? WorthCollectingWhenShort : worthBytes;
            if (_deletedFiles >= threshold)
            {
                BeginCollection();
            }
        }
    }

    private void MoveToLogOrStop(MvccRoot root, LoggedValues log)
    {
        try
        {
            MoveToLog(root, log);
        }
        catch (ArrayRefusedException)                          // a small heap can refuse the buffer for a large record; the next move includes these values
        {
            FullCollection.Begin();
        }
#pragma warning disable CA1031 // no caller waits for this work, so any failure stops the node
        catch (Exception failure)
#pragma warning restore CA1031
        {
            ReadFailed?.Invoke(failure);
        }
    }

    /// <summary>Replaces the values written since the last call, except the newest, with references into the log. O(changes).</summary>
    private void MoveToLog(MvccRoot root, LoggedValues log)
    {
        lock (_moving)
        {
            var history = root.History;
            var end = root.History.Count;
            var staying = NewestBytes;
            while (end > 0 && staying > 0)
            {
                end--;
                staying -= history[end].ValueLength;
            }

            var start = Math.Min(history.IndexOf(_loggedTo + 1), end);
            var older = new HistorySlice(history, start, end - start);
            foreach (var changes in older.Where(static change => change is { ValueLength: > 0, InFile: null }).Chunk(ChangesAtOnce))
            {
                MoveToLog(changes, log);
            }
        }
    }

    private void MoveToLog(KeyVersion[] changes, LoggedValues log)
    {
        var segments = new ValueSegments();
        Dictionary<(object Holder, long Offset), ValuePlace> copies = [];      // versions that share a value go on sharing it
        foreach (var missing in MoveAll(changes, log))
        {
            if (!copies.TryGetValue(missing.Place, out var copy))
            {
                var value = missing.ReadValue();
                copy = copies[missing.Place] = Spilled?.TryAdd(value.Span, missing.Checksum) ?? segments.Add(value);
            }

            missing.MoveValue(copy);
        }

        _loggedTo = changes[^1].ModRevision - 1;               // its transaction may continue after the last change
        Collect(changes.Sum(static change => (long)change.ValueLength));
    }

    /// <summary>Returns the changes that are not in the log. A search can skip a value that recurs, so it is repeated while it finds large ones.</summary>
    private List<KeyVersion> MoveAll(KeyVersion[] changes, LoggedValues log)
    {
        while (true)
        {
            var missing = log.Move(changes, OpenLogFile);
            if (missing.Count == changes.Length || !missing.Exists(static change => change.ValueLength >= ValueSegments.LargeValueBytes))
            {
                return missing;
            }

            changes = [.. missing];
        }
    }

    private void CollectAfterCheckpoint(long freed) => Collect(freed + (Spilled?.EndFile() ?? 0));

    private void Collect(long freed)
    {
        _freedMemory += freed;
        if (ProcessOwner.IsServer && _freedMemory >= WorthCollecting && _freedMemory >= GC.GetTotalMemory(forceFullCollection: false) / CollectedPart)
        {
            BeginCollection();
        }
    }

    private void BeginCollection()
    {
        _freedMemory = 0;
        _deletedFiles = 0;
        FullCollection.Begin();
    }

    /// <summary>Finds the segments to keep unchanged: the newest segments that fit and are at least half full.</summary>
    /// <returns>These segments, the size of the values outside them, and the size of all values.</returns>
    private (HashSet<object> Stay, long Elsewhere, long Total) Choose(IReadOnlyList<KeyVersion> records)
    {
        var used = new Dictionary<object, long>(ReferenceEqualityComparer.Instance);
        var total = 0L;
        foreach (var record in records)
        {
            if (record.ValueLength > 0 && record.Place.Holder is byte[] segment)
            {
                CollectionsMarshal.GetValueRefOrAddDefault(used, segment, out _) += record.ValueLength;
            }

            total += record.ValueLength;
        }

        var stay = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var bytes = 0L;
        var inside = 0L;
        var room = total <= MemoryBytes ? long.MaxValue : NewestBytes;
        for (var i = records.Count - 1; i >= 0; i--)
        {
            if (records[i] is not { ValueLength: > 0, Place.Holder: byte[] segment })
            {
                continue;
            }

            var isFirstVisit = used.Remove(segment, out var here);
            var isHalfUsed = here >= segment.Length / 2;
            if (isFirstVisit && isHalfUsed && bytes + segment.Length <= room)
            {
                stay.Add(segment);
                bytes += segment.Length;
                inside += here;
            }
        }

        return (stay, total - inside, total);
    }

    private static void Move(IReadOnlyList<KeyVersion> records, HashSet<object> stay)
    {
        var segments = new ValueSegments();
        foreach (var record in records)
        {
            if (record.ValueLength > 0 && !stay.Contains(record.Place.Holder) && record.TryReadValue(out var value))
            {
                record.MoveValue(segments.Add(value.Span));
            }
        }
    }

    /// <summary>Finds each value in the file, whose records have the same order, verifies it, and replaces it with a reference.</summary>
    private void MoveToFile(IReadOnlyList<KeyVersion> records, HashSet<object> stay, string path)
    {
        using var reader = new BoltReader(BoltSource.From(disk.Open(path, DiskOpen.Read)));
        var bucket = reader.Bucket(EtcdSchema.KeyBucket) ?? throw new DamagedFileException(path, 0, "its keys are missing");
        var written = reader.Open(bucket);
        var values = OpenFile(path);
        foreach (var record in records)
        {
            if (!written.MoveNext())
            {
                throw new DamagedFileException(path, 0, $"record {record.Revision} is missing");
            }

            if (record.ValueLength == 0 || stay.Contains(record.Place.Holder))
            {
                continue;
            }

            var at = KvWire.ValueOffset(record);
            var message = written.Value;
            if (message.Length < at + record.ValueLength || !IsValueOf(record, message.Slice(at, record.ValueLength), out var checksum))
            {
                throw new DamagedFileException(path, written.ValueOffset, $"record {record.Revision} is not what was written");
            }

            record.MoveValue(values.PlaceOf(written.ValueOffset + at, record.ValueLength, checksum));
        }
    }

    /// <summary>
    /// Copies into memory the values that compaction has removed from the state but that up-to-date readers of the history can still see. They are
    /// less than one chunk of changes, and would otherwise keep the whole file of an older checkpoint open.
    /// </summary>
    private static void FreeOlderFiles(MvccRoot root, string path)
    {
        var segments = new ValueSegments();
        for (var i = root.History.IndexOf(root.CompactRevision + 1) - 1; i >= 0; i--)
        {
            var change = root.History[i];
            if (change.InFile is { } file && file.Path != path)
            {
                change.MoveValue(segments.Add(change.ReadValue().Span));
            }
        }
    }

    private static bool IsValueOf(KeyVersion record, ReadOnlySpan<byte> found, out uint checksum)
    {
        checksum = Crc32C.Compute(found);
        return record.InFile is null ? record.ReadValue().Span.SequenceEqual(found) : checksum == record.Checksum;
    }

    private CheckpointValues OpenFile(string path) => ValuesIn(OpenFiles.Track(disk.Open(path, DiskOpen.Read)));

    private ValueFile OpenLogFile(string path)
    {
        var file = OpenFiles.Track(disk.Open(path, DiskOpen.Read));
        var values = LogReader?.Invoke(file) ?? ValuesIn(file);
        return OpenFiles.Add(values, file.Length);
    }

    private CheckpointValues ValuesIn(IDiskFile file) => new(file, failure => ReadFailed?.Invoke(failure));
}
