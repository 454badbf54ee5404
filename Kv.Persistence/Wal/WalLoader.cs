using System.Buffers.Binary;
using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>Reads a log that is being opened: verifies every record, gives it a clean and durable end, and returns where writing continues.</summary>
/// <remarks><see cref="WalLog"/> lists the states that a crash may leave.</remarks>
internal sealed class WalLoader
{
    private const int MaxPartBytes = 1 << 20;
    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly WalOptions _options;
    private readonly WalVisitor? _visit;
    private Guid _logId;
    private long _first;
    private long _neededFrom = 1;
    private WalPosition _next;                                 // after the last record that was read
    private bool _sealed;                                      // whether the last segment read is sealed
    private long _lastWrite;                                   // where the last write into it began

    private WalLoader(IDisk disk, string directory, WalOptions options, WalVisitor? visit)
    {
        _disk = disk;
        _directory = directory;
        _options = options;
        _visit = visit;
    }

    /// <summary>Reads all segments once. The caller holds the directory's lock.</summary>
    /// <returns>Null where there is no log yet.</returns>
    /// <exception cref="StorageException">Foreign, damaged or lost.</exception>
    public static LoadedWal? Load(IDisk disk, string directory, WalOptions options, WalVisitor? visit)
    {
        var segments = WalDirectory.Segments(disk, directory);
        var last = segments.Count == 0 ? 0 : segments[^1];
        WalDirectory.RefuseLostSegments(disk, directory, last);
        WalDirectory.RemoveLeftovers(disk, directory, last + 1);
        if (segments.Count > 0)
        {
            return new WalLoader(disk, directory, options, visit).Load(segments);
        }

        return options.Existing is { } lost ? throw new MissingLogException(directory, lost) : null;
    }

    private LoadedWal Load(IReadOnlyList<long> segments)
    {
        _first = segments[0];
        var (recovery, lastBytes) = ReadAll(segments);
        if (_first > _neededFrom)
        {
            throw new DamagedFileException(
                WalDirectory.SegmentPath(_directory, _neededFrom), 0, $"the file is missing: the oldest existing segment is {_first}");
        }

        var file = _disk.Open(WalDirectory.SegmentPath(_directory, segments[^1]), DiskOpen.Write);
        try
        {
            if (recovery.CutBytes > 0)
            {
                Cut(file, _next.Offset, recovery.CutBytes);
            }

            WriteLastWriteAgain(file);
            return new LoadedWal(_logId, _first, _neededFrom, _next, file, lastBytes, recovery);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private (WalRecovery Recovery, long LastBytes) ReadAll(IReadOnlyList<long> segments)
    {
        var (records, bytes) = (0L, 0L);
        for (var i = 0; ; i++)
        {
            using var segment = WalSegment.Open(_disk, _directory, segments[i]);
            CheckSuccession(segment);
            var end = Replay(segment, out var header);
            records += segment.Next.Index - segment.Header.FirstIndex;
            bytes += segment.Next.Offset - SegmentHeader.Bytes;
            _next = segment.Next;
            if (i < segments.Count - 1)
            {
                continue;   // the successor's header tells whether this was the end
            }

            if (_sealed)
            {
                throw new DamagedFileException(
                    WalDirectory.SegmentPath(_directory, segments[i] + 1), 0,
                    $"the file is missing: segment {segments[i]} ends with a seal, so this segment must follow it");
            }

            var torn = TornWriteDetector.Inspect(segment, end, header);
            RefuseShortLog(segment);
            var recovery = torn == 0
                ? new WalRecovery(segments.Count, records, bytes, null, 0, 0, null)
                : new WalRecovery(segments.Count, records, bytes, segment.Path, _next.Offset, torn, segment.Problem ?? "the write is incomplete");
            return (recovery, segment.Header.Size);
        }
    }

    /// <summary>A log whose last writes are wiped looks like one that a crash has interrupted. Only the record of its end tells them apart.</summary>
    private void RefuseShortLog(WalSegment last)
    {
        if (SyncedEnd.Read(_disk, SyncedEnd.PathIn(_directory)) is { } synced && synced.IsAfter(_logId, _next))
        {
            throw new DamagedFileException(
                last.Path, _next.Offset, $"the log ends here, but it was synced up to offset {synced.Offset} of segment {synced.Sequence}");
        }
    }

    private void CheckSuccession(WalSegment segment)
    {
        var header = segment.Header;
        if (header.Sequence == _first)
        {
            _logId = header.LogId;
            if (_options.Existing is { } own && own != _logId)
            {
                throw new DamagedFileException(segment.Path, 44, $"it belongs to another log, {_logId}, where {own} should be");
            }

            if (header.Sequence == 1 && (header.PreviousCrc != 0 || header.FirstIndex != 0))
            {
                throw new DamagedFileException(segment.Path, 24, "the first segment claims to have a predecessor");
            }

            return;
        }

        if (header.LogId != _logId)
        {
            throw new DamagedFileException(segment.Path, 44, "it belongs to another log");
        }

        // Without its seal (a crash came before it) the predecessor ends where a seal would continue the chain into this header.
        var (crc, index) = _sealed ? (_next.PreviousCrc, _next.Index) : (WalRecord.SealCrc(_next), _next.Index + 1);
        if (header.PreviousCrc == crc && header.FirstIndex == index)
        {
            return;
        }

        throw new DamagedFileException(
            WalDirectory.SegmentPath(_directory, _next.Sequence),
            _next.Offset,
            $"its records end at number {_next.Index}, but segment {header.Sequence} starts at number {header.FirstIndex}");
    }

    private WalRead Replay(WalSegment segment, out WalHeader header)
    {
        _sealed = false;
        _lastWrite = SegmentHeader.Bytes;
        while (true)
        {
            var read = segment.Read(out var position, out header, out var payload);
            if (read != WalRead.Record)
            {
                return read;
            }

            if (_sealed)
            {
                throw new DamagedFileException(segment.Path, position.Offset, "a record follows the segment's seal");
            }

            _lastWrite = position.Offset - header.Back;
            switch (header.Type)
            {
                case WalRecord.SealType:
                    _sealed = true;
                    break;
                case WalRecord.RemovalType when payload.Length == 8:
                    _neededFrom = Math.Max(_neededFrom, BinaryPrimitives.ReadInt64LittleEndian(payload));
                    break;
                case 0 or > WalRecord.MaxCallerType:
                    throw new ForeignDirectoryException(
                        segment.Path, $"it holds a record of type {header.Type}, which this program does not know. {RecoveryAdvice.LaterRelease}");
                default:
                    _visit?.Invoke(position, header.Type, payload);
                    break;
            }
        }
    }

    /// <summary>Makes the last records that were read durable, because the previous process may have exited when their sync failed.</summary>
    /// <remarks>
    /// Linux marks pages clean when their sync fails: they read back as written, but no later sync writes them. This can affect only the last write, because no
    /// write follows a failed one. So that write is repeated, which changes nothing if it was durable. The same applies to file names.
    /// </remarks>
    private void WriteLastWriteAgain(IDiskFile file)
    {
        var buffer = new byte[Math.Min(_next.Offset - _lastWrite, MaxPartBytes)];
        for (var offset = _lastWrite; offset < _next.Offset;)
        {
            var part = buffer.AsSpan(0, (int)Math.Min(buffer.Length, _next.Offset - offset));
            var read = file.Read(part, offset);
            if (read < part.Length)
            {
                throw new DamagedFileException(file.Path, offset + read, "the file ends before the log does");
            }

            file.Write(part, offset);
            offset += read;
        }

        file.Sync();
        _disk.SyncDirectory(_directory);
    }

    /// <summary>Overwrites the remains of a torn write with zeros, so that the log has a clean end.</summary>
    /// <remarks>The header goes last. A crash may leave it partly erased, which counts as damage if anything follows it.</remarks>
    private static void Cut(IDiskFile file, long offset, long bytes)
    {
        if (bytes > WalRecord.HeaderBytes)
        {
            Erase(file, offset + WalRecord.HeaderBytes, bytes - WalRecord.HeaderBytes);
        }

        Erase(file, offset, Math.Min(bytes, WalRecord.HeaderBytes));
    }

    private static void Erase(IDiskFile file, long offset, long bytes)
    {
        var zeros = new byte[Math.Min(bytes, 64 << 10)];
        for (var done = 0L; done < bytes; done += zeros.Length)
        {
            file.Write(zeros.AsSpan(0, (int)Math.Min(zeros.Length, bytes - done)), offset + done);
        }

        file.Sync();
    }
}
