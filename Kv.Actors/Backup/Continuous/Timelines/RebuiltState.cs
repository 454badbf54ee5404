using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A state that is rebuilt outside a member: it loads a base, and applies log entries with the members' own state machine.</summary>
/// <remarks>Values stay in the files of a scratch directory, so a large store needs memory only for its keys. One caller at a time.</remarks>
internal sealed class RebuiltState : IDisposable
{
    private readonly ScratchDirectory _scratch;
    private readonly ICheckpointStore _files;
    private readonly StateMachine _machine;
    private long _savedBytes;                                  // the bytes that the store had gained when its values were last moved

    /// <summary>Loads a base whose segments are in a scratch directory. That directory is disposed with this object.</summary>
    /// <exception cref="DamagedFileException">A segment does not match the manifest.</exception>
    /// <exception cref="KeysDoNotFitException">Its keys do not fit.</exception>
    public RebuiltState(ScratchDirectory scratch, BaseContent content, BackupPosition position, KeyCapacity keys)
    {
        (_scratch, Position) = (scratch, position);
        var memory = MemoryBudget.OfProcess;
        var limits = new StoreFileLimits { MemoryBytes = memory.ValueBytes, SegmentBytes = memory.LogBytes, Keys = keys };
        _files = ICheckpointStore.For(scratch, scratch.Path, RaftActor.Id, limits);
        using var manifest = content.Open();
        _machine = _files.LoadSegments(manifest, content.Meta, new StateMachine(default, quotaBytes: 0));
        Keys.Overflow = _files.Segments.Values?.Spilled;
    }

    /// <summary>The position of <see cref="Root"/>.</summary>
    public BackupPosition Position { get; private set; }

    /// <summary>The state. Its values can be read until this object is disposed.</summary>
    public StoreRoot Root => _machine.Root;

    /// <summary>The keys, for a state machine that takes them over.</summary>
    public MvccStore Keys => _machine.Store;

    /// <summary>Damage that did not prevent the restore, because an older base could be used; null for none.</summary>
    public string? Warning { get; set; }

    /// <summary>Applies the entries of a log object that follow <see cref="Position"/>, up to an index.</summary>
    /// <exception cref="InvalidDataException">
    /// An entry is malformed or does not continue this state; the message continues a sentence about the object. The state is then unusable.
    /// </exception>
    public void Apply(LogContent log, ulong upTo)
    {
        var term = Root.AppliedTerm;
        var start = Position.Index + 1;
        foreach (var (electionBefore, entry, after) in log.Entries().SkipWhile(next => next.Entry.Index < start).TakeWhile(next => next.Entry.Index <= upTo))
        {
            if (entry.Index != Position.Index + 1 || electionBefore != Position.Election)
            {
                throw new InvalidDataException("it is from another history than the objects before it");
            }

            Apply(entry);
            if (Keys.CurrentRevision != after.Revision)
            {
                throw new InvalidDataException(Invariant($"its entry {entry.Index} leads to revision {Keys.CurrentRevision} instead of {after.Revision}"));
            }

            (Position, term) = (after, entry.Term);
            if (Keys.IsBatchFull)
            {
                EndBatch(term);
            }
        }

        EndBatch(term);
    }

    /// <summary>Writes the state in the format of <c>etcdctl snapshot save</c>.</summary>
    /// <param name="path">The file, which must not exist.</param>
    public void Export(IDisk disk, string path, CancellationToken cancel = default) => CheckpointFile.WriteDatabase(
        disk, path, ExportedDatabase.Of(Root).WriteTo,
        file =>
        {
            cancel.ThrowIfCancellationRequested();
            file.Sync();
        });

    /// <summary>Moves the segments into a member's checkpoint store, so that its first checkpoint writes only the records that they lack.</summary>
    /// <param name="target">Has no checkpoint yet, and is on the disk of the scratch directory.</param>
    public void MoveSegmentsTo(SegmentStore target)
    {
        if (_files.Segments.Find(Keys.Root) is not { } saved)
        {
            return;
        }

        var disk = target.Files.Disk;
        foreach (var segment in saved.Segments)
        {
            disk.Rename(_files.Segments.Files.PathOf(segment), target.Files.PathOf(segment));
            using var file = disk.Open(target.Files.PathOf(segment), DiskOpen.Write);
            file.Sync();
        }

        target.Adopt(Keys.Root, saved);
    }

    /// <summary>Returns the state without its keys, as a database in memory. The caller disposes the reader.</summary>
    public BoltReader OpenMetadata()
    {
        using var stream = new MemoryStream();
        var writer = new BoltWriter(stream);
        EtcdSchema.Write(Root.Kv, EtcdMetadataMapper.From(Root), new BoltBucketSink(writer), records: []);
        writer.Finish();
        return new BoltReader(BoltSource.From(stream.ToArray()));
    }

    /// <inheritdoc/>
    public void Dispose() => _scratch.Dispose();

    private void Apply(Entry entry)
    {
        try
        {
            if (entry.IsConfChange)
            {
                _machine.Apply(RaftWire.DecodeConfChange(entry));
            }
            else if (entry.Type == EntryType.TermStart)
            {
                _machine.BeginTerm(entry);
            }
            else if (!entry.Data.IsEmpty)
            {
                _machine.Apply(RequestReader.Read(entry.Data), entry.Index, isAwaited: false);
            }
        }
        catch (Exception bad) when (bad is InvalidProtocolBufferException or NewerDataException)
        {
            throw new InvalidDataException(Invariant($"its entry {entry.Index} cannot be applied: {bad.Message}"), bad);
        }
    }

    private void EndBatch(ulong term)
    {
        while (Keys.IsCompacting)
        {
            Keys.CompactStep();
        }

        _files.Segments.Limits.Keys.CheckGrowth(Keys.Stats, _machine.Members);
        _machine.Publish(Position.Index, term);
        _machine.TakeLeaseChanges();
        Keys.TakeChanges();
        MoveValuesToFiles();
    }

    private void MoveValuesToFiles()
    {
        var unsavedBytes = Keys.GainedBytes - _savedBytes;
        if (unsavedBytes / 2 < _files.Segments.Limits.MemoryBytes)
        {
            return;
        }

        _scratch.RequireRoom(2 * unsavedBytes);                // the new records, and as many in rewritten segments
        var segments = (IManifestSource)_files.Capture(Root, new RaftEvent.Checkpoint(Root.Meta, default, default));
        segments.WriteSegments(sync: static _ => { }, log: static _ => { });
        segments.Stored();
        _savedBytes = Keys.GainedBytes;
    }
}
