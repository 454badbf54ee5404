using System.Buffers;
using System.Globalization;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>One incremental checkpoint: segments with the records that are new or have to move, and a manifest with the rest of the state.</summary>
/// <remarks>
/// <code>
///  previous manifest   [ A ][ B ][ C ][ D ]           since then: B has died, C is half dead, and there are new records
///  this manifest       [ A ]     [C'][ D ][ E ]       C' and E are written; A and D only get longer lists of dead records
/// </code>
/// The manifest is a bbolt file with the buckets of <see cref="NodeCheckpoint"/>, an empty key bucket, and the list of segments. Without a previous manifest of
/// the same store, all records are new: that is how a directory of format 1 migrates.
/// </remarks>
/// <param name="store">The member's segments.</param>
/// <param name="root">The state at <see cref="StoreRoot.AppliedIndex"/>.</param>
/// <param name="raft">Hard state, membership, and the log after that index.</param>
internal sealed class SegmentCheckpoint(SegmentStore store, StoreRoot root, RaftEvent.Checkpoint raft) : IManifestSource, IMeasuredCheckpoint
{
    /// <summary>The most that a segment takes beside its records: the rest of its last block, and its place in two manifests.</summary>
    private const int SegmentOverheadBytes = 4096 + 256;

    private readonly MvccRoot _kv = root.Kv;
    private readonly SegmentReader _reader = new();
    private readonly ArrayBufferWriter<byte> _index = new();
    private readonly List<SegmentInfo> _segments = [];
    private readonly Dictionary<string, IEnumerable<KeyVersion>> _written = [];
    private SavedSegments _previous = SavedSegments.None;
    private Revision _last;
    private byte[] _value = [];
    private long _rewrittenBytes;
    private long _manifestBytes;
    private List<SegmentInfo> _kept = [];
    private long _requiredBytes;                               // of the records that cannot be left for a later checkpoint
    private RewritePlan _plan = RewritePlan.None;
    private bool _isStored;

    /// <inheritdoc/>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public void WriteSegments(Action<IDiskFile> sync, Action<string> log)
    {
        var (kept, added) = FindChanges(log);
        var addedWeight = WeightOf(added);
        var rewritten = ChooseRewrites(kept, addedWeight);
        RequireRoomFor(added);
        store.RaiseFormat();
        for (var i = 0; i < kept.Count;)
        {
            if (!rewritten[i])
            {
                _segments.Add(kept[i++]);
                continue;
            }

            var records = new RecordList(_kv);
            for (; i < kept.Count && rewritten[i]; i++)
            {
                records.AddRange(LiveRecords(kept[i]));
            }

            _rewrittenBytes += Write(records, WeightOf(records), sync);
        }

        Write(added, addedWeight, sync);
        _last = added.Count > 0 ? added[^1].Revision : _previous.Last;
        store.Files.Disk.SyncDirectory(store.Files.Path);
    }

    /// <inheritdoc/>
    public void WriteTo(BoltWriter writer)
    {
        WriteState(writer, _segments);
        _manifestBytes = writer.Bytes;                         // without the log after the state, whose size is a matter of chance
        NodeCheckpoint.WriteRaft(writer, raft);
    }

    /// <inheritdoc/>
    public void Stored()
    {
        var inUse = _segments.Select(static segment => segment.Name).Where(name => _previous.InUse.Contains(name) && !_written.ContainsKey(name)).ToHashSet();
        var saved = new SavedSegments(_segments, _last, _kv.RemovalCount)
        {
            InUse = inUse,
            HasRewritesLeft = HasRewritesLeft(),
            LacksRoom = _plan.LacksRoom,
            IsShort = _plan.IsShort,
        };
        _isStored = true;
        store.SavedIndex = root.AppliedIndex;
        store.Saved(_kv, saved, _written.Keys, _rewrittenBytes, _manifestBytes);
        if (store.Values is not { } values)
        {
            return;
        }

        if (_kv.Stats.RecordBytes <= values.MemoryBytes)
        {
            store.Adopt(_kv, saved with { InUse = new HashSet<string>() });
            values.KeepInMemory(_kv);
            return;
        }

        var withValues = new HashSet<string>();
        foreach (var segment in _segments)
        {
            var holdsValues = inUse.Contains(segment.Name) || TryMoveValues(values, segment);
            if (holdsValues)
            {
                withValues.Add(segment.Name);
            }
        }

        store.Adopt(_kv, saved with { InUse = withValues });
        values.Saved(_kv);
    }

    /// <inheritdoc/>
    public void Ended()
    {
        var isFreeing = store.EndCheckpoint(isIdle: _written.Count == 0);
        if (_isStored)
        {
            store.Values?.OpenFiles.Saved(_segments.Select(static segment => segment.Name).ToHashSet(), _plan.IsShort);
            store.Room.Saved(isFreeing, _plan.LacksRoom ? MeasureRewrites(_segments) : 0);
        }
    }

    /// <inheritdoc/>
    /// <remarks>The rewrites come later, and can use the space of the segments that have died.</remarks>
    public long MeasureRoom()
    {
        var deadBytes = _previous.Segments.Sum(static segment => segment.Bytes) - _kept.Sum(static segment => segment.Bytes);
        return WithOverhead(_requiredBytes) + MeasureManifests(_kept) + Math.Max(0, MeasureRewrites(_kept) - deadBytes);
    }

    private static long WeightOf(RecordList records) => records.Sum(static record => (long)KvWire.BoltBytes(record));

    private bool HasRewritesLeft()
    {
        if (_plan.LacksRoom)
        {
            return false;
        }

        if (store.Planner.Choose(_segments, 0).Count > 0)
        {
            return true;
        }

        return _plan.IsShort && SegmentPlanner.FindWasteful(_segments).Count > 0;
    }

    /// <summary>Returns the free bytes with which each wasteful segment can be rewritten in turn; 0 if there is none.</summary>
    private long MeasureRewrites(List<SegmentInfo> segments)
    {
        var largest = SegmentPlanner.FindWasteful(segments).Select(i => segments[i].LiveWeight).DefaultIfEmpty().Max();
        return largest == 0 ? 0 : LogReserve.FreeBytesFor(WithOverhead(largest) + MeasureManifests(segments));
    }

    /// <summary>Returns the size of two manifests: a segment is deleted only when neither kept manifest lists it.</summary>
    private long MeasureManifests(List<SegmentInfo> segments) => 2 * CheckpointFile.Measure(writer =>
    {
        WriteState(writer, segments);
        NodeCheckpoint.WriteRaft(writer, raft);
    });

    private long WithOverhead(long recordBytes)
    {
        var segments = (recordBytes / store.Planner.SplitWeight(recordBytes)) + 1;
        return recordBytes + (segments * SegmentOverheadBytes);
    }

    private void WriteState(BoltWriter writer, List<SegmentInfo> segments)
    {
        EtcdSchema.Write(_kv, EtcdMetadataMapper.From(root), new BoltBucketSink(writer), records: []);
        SegmentManifest.Write(writer, segments);
    }

    /// <summary>Refuses records that cannot fit. An attempt would take the last free bytes, which the log may need.</summary>
    private void RequireRoomFor(RecordList added)
    {
        var free = store.Files.Disk.Space(store.Files.Path).FreeBytes;
        if (_requiredBytes > free && added.Sum(static record => (long)record.Key.Length + record.ValueLength) > free)
        {
            throw new DiskFullException(store.Files.Path);
        }
    }

    /// <summary>Finds the segments that still have live records, and the records that no segment has.</summary>
    private (List<SegmentInfo> Kept, RecordList Added) FindChanges(Action<string> log)
    {
        if (store.Find(_kv) is { } previous && previous.WithoutRemoved(_kv) is { } kept)
        {
            var added = _kv.StoredAfter(previous.Last);
            var records = kept.Sum(static segment => (long)segment.LiveRecords) + added.Count;
            if (records != _kv.Stats.Records)
            {
                store.Forget(_kv);                             // so that the next attempt writes all records
                throw new InvalidOperationException($"the segments would have {records} records, but the store has {_kv.Stats.Records}");
            }

            _previous = previous;
            return (kept, added);
        }

        store.Files.Sweep();                                   // an interrupted attempt may have left most of a copy
        var bytes = _kv.Stats.RecordBytes;
        if (store.WhyNoRoom(bytes, MeasureManifests([])) is { } reason)
        {
            throw new IOException(reason);
        }

        if (store.HasFormat1Checkpoint)
        {
            log(string.Create(CultureInfo.InvariantCulture, $"migrating the checkpoints to data format 2: records {_kv.Stats.Records} bytes {bytes}"));
        }

        return ([], _kv.StoredAfter(default));
    }

    /// <summary>Chooses the damaged and missing segments, and as many others as the budget and the disk allow.</summary>
    private bool[] ChooseRewrites(List<SegmentInfo> kept, long addedBytes)
    {
        var chosen = kept.Select(segment => store.IsDamaged(segment) || !store.Files.Disk.FileExists(store.Files.PathOf(segment))).ToArray();
        _kept = kept;
        _requiredBytes = addedBytes + kept.Where((_, i) => chosen[i]).Sum(static segment => segment.LiveWeight);
        var space = store.Files.Disk.Space(store.Files.Path);
        var cutsIntoReserve = space.FreeBytes - _requiredBytes < LogReserve.BytesOn(space);
        var isShort = cutsIntoReserve || _previous.LacksRoom || store.Room.HasFailed;
        var freeBesideManifests = space.FreeBytes - (2 * store.ManifestBytes);
        var room = Math.Min(LogReserve.Available(space), freeBesideManifests) - _requiredBytes;
        _plan = RewritePlan.For(store.Planner, isShort ? kept : OutsideCompaction(kept), addedBytes, room, isShort);
        foreach (var position in _plan.Chosen)
        {
            chosen[position] = true;
        }

        return chosen;
    }

    /// <summary>Returns the segments before those that a compaction is emptying. A rewrite of those would copy records that are about to die.</summary>
    private List<SegmentInfo> OutsideCompaction(List<SegmentInfo> segments) => _kv.FinishedCompactRevision == _kv.CompactRevision
        ? segments
        : [.. segments.TakeWhile(segment => segment.First.Main <= _kv.FinishedCompactRevision)];

    /// <summary>Finds the store's records that are in a segment: through its index, or by a scan of the store if that is damaged.</summary>
    private IEnumerable<KeyVersion> LiveRecords(SegmentInfo segment)
    {
        try
        {
            using var file = store.Files.Open(segment);
            var records = new RecordList(_kv);
            _reader.Begin(file, segment);
            while (_reader.MoveNext())
            {
                records.Add(FindCurrent());
            }

            return records;
        }
        catch (DamagedFileException)
        {
            var before = new Revision(segment.First.Main, segment.First.Sub - 1);
            return _kv.StoredAfter(before).TakeWhile(record => record.Revision <= SavedSegments.RevisionOf(segment.Last));
        }
    }

    private KeyVersion FindCurrent()
    {
        if (_kv.FindRecord(_reader.Key, SavedSegments.RevisionOf(_reader.Fields.Id)) is { } record)
        {
            return record;
        }

        store.Forget(_kv);
        throw new InvalidOperationException($"a segment has the live record {_reader.Fields.Id}, but the store does not");
    }

    /// <summary>Moves values into a segment. An older segment is verified first, because the values in memory may be its only intact copy.</summary>
    private bool TryMoveValues(ValuePlacement values, SegmentInfo segment)
    {
        try
        {
            if (!_written.ContainsKey(segment.Name))
            {
                store.Files.Verify([segment], readsAllValues: true);
            }

            values.MoveTo(store.OpenValues(segment), Locate(segment));
            return true;
        }
        catch (DamagedFileException damage)
        {
            store.ReportDamage(damage.Path);
            return false;
        }
    }

    /// <summary>Enumerates the live records of a segment, each with the offset and checksum of its value.</summary>
    private IEnumerable<(KeyVersion Record, long Offset, uint Checksum)> Locate(SegmentInfo segment)
    {
        using var file = store.Files.Open(segment);
        using var known = _written.GetValueOrDefault(segment.Name)?.GetEnumerator();
        _reader.Begin(file, segment);
        while (_reader.MoveNext())
        {
            var isKnown = known is not null && known.MoveNext();
            var record = isKnown ? known!.Current : FindCurrent();
            yield return (record, _reader.ValueOffset, _reader.Fields.ValueChecksum);
        }
    }

    /// <summary>Writes records as segments of about equal size, and returns their bytes.</summary>
    private long Write(RecordList records, long totalWeight, Action<IDiskFile> sync)
    {
        var split = store.Planner.SplitWeight(totalWeight);
        var bytes = 0L;
        for (var next = 0; next < records.Count;)
        {
            var first = next;
            SegmentInfo segment;
            using (var writer = new SegmentWriter(store.Files.Create(), sync, _index))
            {
                for (var weight = 0L; next < records.Count && weight < split && _index.WrittenCount < store.Planner.IndexBytes; next++)
                {
                    weight += Add(writer, records[next]);
                }

                segment = writer.Finish();
            }

            store.Files.Add(segment, _reader, store.IsLost);
            _segments.Add(segment);
            _written.Add(segment.Name, Enumerable.Range(first, next - first).Select(i => records[i]));
            bytes += segment.Bytes;
        }

        return bytes;
    }

    private int Add(SegmentWriter writer, KeyVersion record)
    {
        record.VerifyValue(store.Values?.ReadFailed);
        var value = record.InFile is null ? record.ReadValue().Span : Read(record);
        var id = new RecordId(record.ModRevision, record.Sub);
        var weight = KvWire.BoltBytes(record);
        var fields = new RecordFields(id, record.CreateRevision, record.Version, record.Lease.Value, value.Length, record.Checksum);
        writer.Add(record.Key, fields, value, weight);
        return weight;
    }

    private ReadOnlySpan<byte> Read(KeyVersion record)
    {
        if (_value.Length < record.ValueLength)
        {
            _value = LargeArrays.Allocate(record.ValueLength);
            Array.Clear(_value);                               // it is written even if a lost value does not fill it
        }

        try
        {
            record.CopyValueTo(_value);
        }
        catch (LostValueException) when (record.IsLost)
        {
            return _value.AsSpan(0, record.ValueLength);       // with the original checksum, the damaged bytes stay unreadable in the new segment
        }

        return _value.AsSpan(0, record.ValueLength);
    }
}
