using System.Buffers.Binary;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>The write-ahead log for a single writer: writes and syncs batches, begins and removes segments. <see cref="WalLoader"/> reads it first.</summary>
/// <remarks>
/// A log is a chain of segments, and each record's checksum continues the previous one, across segments too. Switching to a new segment takes these steps, each
/// durable before the next, so that a crash leaves one of four states, all readable:
/// <code>
///  1  N+1.spare gets its header, which names the chain's value after N's seal    N is last
///  2  N+1.spare is renamed to N+1.kvwal                                          N is not sealed, N+1 is empty
///  3  N gets its seal                                                            N is sealed, N+1 is empty
///  4  the batch is written to N+1                                                the normal state
/// </code>
/// A sealed segment without a successor therefore means that a file has been lost, and the log is refused.
/// </remarks>
internal sealed class WalLog : IDisposable
{
    private const int PageBytes = 4096;
    private const int MaxWriteBytes = 512 << 10;
    private const int LargeWriteBytes = 8 << 10;
    private const int PrepareAfterBytes = 64 << 10;
    private readonly IDisk _disk;
    private byte[] _pages = new byte[16 * PageBytes];
    private readonly WalOptions _options;
    private readonly IWalObserver? _observer;
    private readonly IDisposable _lock;
    private readonly PreallocatedSegments _spares;
    private readonly Lock _ends = new();
    private IDiskFile? _file;
    private long _fileBytes;
    private WalPosition _next;
    private long _first;
    private long _endedSequence;
    private (long Count, long Bytes) _writes;                  // into the current segment, since this log was opened
    private volatile bool _hasLargeWrites;                     // the average write in the previous segment was 8 KiB or more
    private Guid _logId;
    private bool _hasUnsyncedRemoval;

    private WalLog(IDisk disk, string directory, WalOptions options, IWalObserver? observer, IDisposable held)
    {
        _disk = disk;
        Directory = directory;
        _options = options;
        _observer = observer;
        _lock = held;
        _spares = new PreallocatedSegments(disk, directory, options.SegmentBytes);
    }

    public string Directory { get; }

    /// <summary>The log's identity, created with the log.</summary>
    public Guid LogId => _logId;

    public WalRecovery Recovery { get; private set; } = new(0, 0, 0, null, 0, 0, null);

    /// <summary>The position of the next record; everything before it is durable. Safe from any thread.</summary>
    public WalPosition Next
    {
        get
        {
            lock (_ends)
            {
                return _next;
            }
        }
    }

    /// <summary>Sequence of the oldest segment. Safe from any thread.</summary>
    public long FirstSequence => Interlocked.Read(ref _first);

    /// <summary>Lowest segment still needed, as recorded in the log: segments below it may be removed at any time.</summary>
    public long NeededFrom { get; private set; } = 1;

    /// <summary>Opens or creates the log and verifies every record, which reads all segments once.</summary>
    /// <exception cref="StorageException">Locked, foreign, damaged or full.</exception>
    public static WalLog Open(IDisk disk, string directory, WalOptions options, WalVisitor? visit, IWalObserver? observer)
    {
        options.Validate();
        disk.CreateDirectory(directory);
        var held = disk.Lock($"{directory}/{WalDirectory.LockName}");
        var log = new WalLog(disk, directory, options, observer, held);
        try
        {
            log.Start(WalLoader.Load(disk, directory, options, visit));
            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>Makes a batch durable: one write and one sync, unless the segment ends inside it.</summary>
    /// <param name="batch">Consecutive records with their lengths and types filled in (see <see cref="Place"/>), but not the rest of their headers.</param>
    /// <param name="positions">Receives each record's position.</param>
    /// <remarks>After an exception the log must not be used again.</remarks>
    public void Commit(Span<byte> batch, Span<WalPosition> positions)
    {
        if (batch.Length > 0 && _next.Sequence <= Interlocked.Read(ref _endedSequence))
        {
            Roll(WalRecord.Size(BinaryPrimitives.ReadInt32LittleEndian(batch)));
        }

        var record = 0;
        while (batch.Length > 0)
        {
            var at = _next;
            var run = 0;
            var firstOfRun = record;
            while (run < batch.Length && run <= WalRecord.MaxBackBytes)
            {
                var length = BinaryPrimitives.ReadInt32LittleEndian(batch[run..]);
                var size = WalRecord.Size(length);
                if (at.Offset + size > _fileBytes - WalRecord.Size(0))
                {
                    break;   // leave room for the seal
                }

                positions[record++] = at;
                var crc = WalRecord.Complete(batch.Slice(run, size), length, batch[run + 8], run, at);
                at = new WalPosition(at.Sequence, at.Offset + size, at.Index + 1, crc);
                run += size;
            }

            if (run == 0)
            {
                Roll(WalRecord.Size(BinaryPrimitives.ReadInt32LittleEndian(batch)));
                continue;
            }

            Write(batch[..run], at, record - firstOfRun);
            batch = batch[run..];
        }
    }

    /// <summary>Makes the next batch begin a new segment if a segment is the current one, so that it can be removed. Safe from any thread.</summary>
    /// <param name="sequence">Not lower than in an earlier call.</param>
    public void EndSegment(long sequence) => Interlocked.Exchange(ref _endedSequence, sequence);

    /// <summary>Writes the length and type that <see cref="Commit"/> needs into a record's first bytes.</summary>
    public static void Place(Span<byte> record, int length, byte type)
    {
        BinaryPrimitives.WriteInt32LittleEndian(record, length);
        record[8] = type;
    }

    /// <summary>
    /// The sequence of the newest segment that should exist: the one after the current segment, once that is partly written. This keeps a member from filling a
    /// file right after its start, or when it has no writes. Safe from any thread.
    /// </summary>
    public long WantedSequence
    {
        get
        {
            lock (_ends)
            {
                return _next.Offset < Math.Min(PrepareAfterBytes, _fileBytes / 16) ? _next.Sequence : _next.Sequence + 1;
            }
        }
    }

    /// <summary>Creates the segment after the current one ahead of need. For a background thread.</summary>
    public void PrepareNext() => _spares.Prepare(Next.Sequence + 1, hasZeros: !_hasLargeWrites);

    /// <summary>
    /// Removes the segments below <paramref name="sequence"/>, oldest first. Call after a removal record is durable; for a background thread.
    /// </summary>
    public void RemoveBelow(long sequence)
    {
        while (FirstSequence < Math.Min(sequence, Next.Sequence))
        {
            if (_hasUnsyncedRemoval)
            {
                SyncRemoval();                // retry the sync that failed last time
            }

            var oldest = FirstSequence;
            _disk.Delete(WalDirectory.SegmentPath(Directory, oldest));
            Interlocked.Increment(ref _first);
            _hasUnsyncedRemoval = true;
            SyncRemoval();                    // one by one, so that no crash leaves a gap
            _observer?.Removed(oldest);
        }
    }

    private void SyncRemoval()
    {
        _disk.SyncDirectory(Directory);
        _hasUnsyncedRemoval = false;
    }

    /// <summary>Creates a reader from a record up to the current durable end. Safe from any thread.</summary>
    public WalReader Read(in WalPosition from) => new(_disk, Directory, from, Next);

    /// <summary>Creates a reader from the oldest record up to the current durable end. Safe from any thread.</summary>
    public WalReader ReadAll()
    {
        using var oldest = WalSegment.Open(_disk, Directory, FirstSequence);
        return Read(oldest.Next);
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
        _lock.Dispose();
    }

    /// <summary>Prepares writing where the log ends, or begins a new log.</summary>
    private void Start(LoadedWal? found)
    {
        if (found is null)
        {
            _logId = _options.NewLogId;
            _next = new WalPosition(1, SegmentHeader.Bytes, 0, 0);
            _first = 1;
            (_file, _fileBytes) = Begin(_spares.TakeExactly(1, _options.FirstSegmentBytes), _next);
        }
        else
        {
            (_logId, _first, NeededFrom, _next, _file, _fileBytes, Recovery) = found;
        }

        TakeLastPage();
    }

    private void Write(ReadOnlySpan<byte> run, in WalPosition end, int records)
    {
        var clock = _options.Clock;
        var start = clock.GetTimestamp();
        _writes = (_writes.Count + 1, _writes.Bytes + run.Length);
        for (var done = 0; done < run.Length;)
        {
            done += WritePages(run[done..], _next.Offset + done);
        }

        var written = clock.GetTimestamp();
        _file!.Sync();
        lock (_ends)
        {
            _next = end;
        }

        _observer?.Committed(records, run.Length, clock.GetElapsedTime(start, written), clock.GetElapsedTime(written));
    }

    /// <summary>Writes at the log's end in whole pages: the last page again with its existing content, and zeros after the new records.</summary>
    /// <remarks>
    /// A page that is written whole need not be read first, and only that page becomes dirty. A partial write into memory that a large write had filled makes
    /// Linux count up to a megabyte as dirty, and possibly write it. The page's existing content is rewritten unchanged, so a torn write cannot harm it.
    /// </remarks>
    /// <returns>The number of bytes that it has taken.</returns>
    private int WritePages(ReadOnlySpan<byte> rest, long offset)
    {
        var page = offset & ~(PageBytes - 1L);
        var held = (int)(offset - page);
        var run = rest[..Math.Min(rest.Length, MaxWriteBytes - held)];
        var used = held + run.Length;
        var whole = (int)Math.Min((used + PageBytes - 1) & ~(PageBytes - 1), _fileBytes - page);
        if (_pages.Length < whole)
        {
            LargeArrays.Resize(ref _pages, MaxWriteBytes);
        }

        run.CopyTo(_pages.AsSpan(held));
        _pages.AsSpan(used, whole - used).Clear();
        _file!.Write(_pages.AsSpan(0, whole), page);
        var last = used & ~(PageBytes - 1);
        _pages.AsSpan(last, used - last).CopyTo(_pages);
        return run.Length;
    }

    /// <summary>Prepares writing at <see cref="Next"/> by reading the existing content of the last page.</summary>
    private void TakeLastPage()
    {
        var page = _next.Offset & ~(PageBytes - 1L);
        var held = _pages.AsSpan(0, (int)(_next.Offset - page));
        var read = _file!.Read(held, page);
        if (read < held.Length)
        {
            throw new DamagedFileException(_file.Path, page + read, "the file ends before the log does");
        }

        _file.DropCache();
    }

    private void Roll(int recordBytes)
    {
        var sequence = _next.Sequence + 1;
        var sealCrc = WalRecord.SealCrc(_next);
        var start = new WalPosition(sequence, SegmentHeader.Bytes, _next.Index + 1, sealCrc);
        var (file, bytes) = Begin(_spares.Take(sequence, SegmentHeader.Bytes + (long)recordBytes + WalRecord.Size(0)), start);

        Span<byte> seal = stackalloc byte[WalRecord.Size(0)];
        WalRecord.Complete(seal, 0, WalRecord.SealType, 0, _next);
        WritePages(seal, _next.Offset);
        _file!.Sync();
        _file.Dispose();
        (_hasLargeWrites, _writes) = (_writes.Bytes / Math.Max(_writes.Count, 1) >= LargeWriteBytes, default);
        _file = file;
        lock (_ends)
        {
            (_fileBytes, _next) = (bytes, start);
        }

        TakeLastPage();
        _observer?.Rolled(sequence, bytes);
    }

    /// <summary>Renames a spare file to a segment.</summary>
    private (IDiskFile File, long Bytes) Begin(IDiskFile spare, in WalPosition start)
    {
        long bytes;
        using (spare)
        {
            bytes = spare.Length;
            Span<byte> header = stackalloc byte[SegmentHeader.Bytes];
            new SegmentHeader(start.Sequence, start.Index, bytes, start.PreviousCrc, _logId).Write(header);
            spare.Write(header, 0);
            spare.Sync();
        }

        var path = WalDirectory.SegmentPath(Directory, start.Sequence);
        _disk.Rename(WalDirectory.SparePath(Directory, start.Sequence), path);
        _disk.SyncDirectory(Directory);
        return (_disk.Open(path, DiskOpen.Write), bytes);
    }
}
