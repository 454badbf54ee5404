using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Journal;
using Kv.Persistence.Wal;
using Kv.Testing;

namespace Kv.Simulation.Checkers;

/// <summary>The Raft log that a member would find after a power failure that keeps no unsynced byte.</summary>
/// <remarks>It is decoded from the synced bytes of the simulated disk, so it does not depend on what the member believes to be durable.</remarks>
internal sealed class DurableLog
{
    private static readonly string _checkpointId = $"-{CheckpointFile.IdOf(RaftActor.Id)}";
    private readonly SimDisk _disk;
    private readonly string _segments;
    private readonly List<ulong> _terms = [];                  // of the entries after _base
    private ulong _base;                                       // the last entry that a checkpoint or a leader's snapshot replaces
    private WalPosition _next;
    private long _operations = -1;

    /// <summary>Reads the disk of a member that has just started: its newest checkpoint, and the log after it.</summary>
    public DurableLog(SimDisk disk, string dataDir)
    {
        (_disk, _segments) = (disk, $"{dataDir}/member/wal");
        if (disk.DurableFiles($"{dataDir}/member/snap").LastOrDefault(static file => IsCheckpoint(file.Name)) is ({ } name, var bytes))
        {
            (SequenceNr, var checkpoint) = ReadCheckpoint(name, bytes);
            Replay(checkpoint);
        }

        Refresh();
    }

    /// <summary>The number of the last durable journal event.</summary>
    public long SequenceNr { get; private set; }

    /// <summary>The index of the last durable entry.</summary>
    public ulong LastIndex => _base + (ulong)_terms.Count;

    /// <summary>Whether a path is that of a complete checkpoint: a bbolt file or a manifest.</summary>
    public static bool IsCheckpoint(string path) => Path.GetExtension(path.AsSpan()) is ".db" or CheckpointFile.ManifestSuffix
        && Path.GetFileNameWithoutExtension(path.AsSpan()).EndsWith(_checkpointId, StringComparison.Ordinal);

    /// <summary>Returns the last journal event that a checkpoint file claims to contain, and its Raft state.</summary>
    public static (long SequenceNr, RaftEvent.Checkpoint Raft) ReadCheckpoint(string path, ReadOnlyMemory<byte> bytes)
    {
        var sequenceNr = Convert.ToInt64(Path.GetFileName(path)[..16], 16);
        using var file = new OpenCheckpoint(
            new CheckpointInfo(RaftActor.Id, sequenceNr, 0), new BoltReader(BoltSource.From(bytes[..^CheckpointFile.TrailerBytes], path)), path);
        return (sequenceNr, NodeCheckpoint.ReadRaft(file));
    }

    /// <summary>Whether an entry is durable, by itself or as part of a snapshot.</summary>
    public bool Holds(ulong index, ulong term) => index <= _base || (index <= LastIndex && _terms[(int)(index - _base - 1)] == term);

    /// <summary>Reads the records that have become durable since the last call.</summary>
    public void Refresh()
    {
        if (_operations == _disk.Operations)
        {
            return;
        }

        _operations = _disk.Operations;
        foreach (var (name, bytes) in _disk.DurableFiles(_segments))
        {
            if (!name.EndsWith(".kvwal", StringComparison.Ordinal) || SegmentHeader.Read(bytes.Span, out var header, out _) is not null)
            {
                continue;
            }

            // A segment counts only if all records before it do. The previous segment's seal may be missing.
            if (_next.Sequence == 0 || (header.Sequence == _next.Sequence + 1 && header.FirstIndex <= _next.Index + 1))
            {
                _next = new WalPosition(header.Sequence, SegmentHeader.Bytes, header.FirstIndex, header.PreviousCrc);
            }

            if (header.Sequence == _next.Sequence)
            {
                ReadRecords(bytes.Span);
            }
        }
    }

    private void ReadRecords(ReadOnlySpan<byte> segment)
    {
        while (WalRecord.ReadHeader(segment[(int)_next.Offset..], _next.Sequence, _next.Offset, out var header) == WalRead.Record)
        {
            var size = WalRecord.Size(header.Length);
            var record = segment[(int)_next.Offset..];
            if (record.Length < size || !WalRecord.Verify(record[..size], header, _next.PreviousCrc))
            {
                return;
            }

            _next = new WalPosition(_next.Sequence, _next.Offset + size, _next.Index + 1, header.Crc);
            var frames = record.Slice(WalRecord.HeaderBytes, header.Length);
            if (header.Type != JournalRecordType.Events || JournalFrame.ReadRecordStart(ref frames) != RaftActor.Id)
            {
                continue;
            }

            while (!frames.IsEmpty)
            {
                var frame = JournalFrame.Read(ref frames, out var payload);
                if (frame.SequenceNr > SequenceNr)
                {
                    SequenceNr = frame.SequenceNr;
                    Replay(RaftWire.DecodeEvent(payload.ToArray()));
                }
            }
        }
    }

    private void Replay(RaftEvent recorded)
    {
        switch (recorded)
        {
            case RaftEvent.Appended appended:
                Append(appended.Entries);
                break;
            case RaftEvent.SnapshotInstalled installed when installed.Meta.Index >= _base:
                _base = installed.Meta.Index;
                _terms.Clear();
                break;
            case RaftEvent.Checkpoint checkpoint:
                _base = checkpoint.Meta.Index;
                _terms.Clear();
                Append(checkpoint.Entries);
                break;
            default:
                break;
        }
    }

    /// <summary>Appends entries, which replace those from their first index on. Entries after a gap do not count.</summary>
    private void Append(LogSlice entries)
    {
        foreach (var entry in entries)
        {
            if (entry.Index > _base && entry.Index <= LastIndex + 1)
            {
                var at = (int)(entry.Index - _base - 1);
                _terms.RemoveRange(at, _terms.Count - at);
                _terms.Add(entry.Term);
            }
        }
    }
}
