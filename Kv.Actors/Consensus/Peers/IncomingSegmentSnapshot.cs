using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Threading;

namespace Kv.Actors.Peers;

/// <summary>A leader's manifest and segments that are being received (<see cref="IncomingSegments"/>). The segments become this member's own.</summary>
internal sealed class IncomingSegmentSnapshot : IIncomingSnapshot
{
    private readonly ReceivedSnapshots _snapshots;
    private readonly SegmentStore _store;
    private readonly BackgroundExecutor _executor;
    private readonly IncomingSegments _files;

    /// <summary>Begins a transfer. It does not touch the disk.</summary>
    /// <param name="member">The receiving member.</param>
    /// <param name="executor">Runs file operations.</param>
    /// <param name="id">The sender's id for the snapshot.</param>
    /// <param name="message">The message that Raft gets when the snapshot is complete.</param>
    public IncomingSegmentSnapshot(MemberState member, BackgroundExecutor executor, ReadOnlyMemory<byte> id, RaftMessage.InstallSnapshot message)
    {
        (_snapshots, _store, _executor, Id, Message) = (member.Snapshots, member.Checkpoints.Segments, executor, id, message);
        _files = new IncomingSegments(_store.Files, _snapshots.ManifestOf(message.Meta, isComplete: false), Admit);
    }

    /// <inheritdoc/>
    public IncomingStage Stage { get; private set; }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Id { get; }

    /// <inheritdoc/>
    public RaftMessage.InstallSnapshot Message { get; set; }

    /// <inheritdoc/>
    public long Offset => _files.Offset;

    /// <inheritdoc/>
    public bool HasSegments => true;

    /// <inheritdoc/>
    public Task WriteAsync(ReadOnlyMemory<byte> chunk) => _executor.Run("snapshot write", () => _files.Append(chunk.Span));

    /// <inheritdoc/>
    public Task<RaftCommand.SnapshotArrived?> StoreAsync(ReadOnlyMemory<byte> tail) => _executor.Run<RaftCommand.SnapshotArrived?>(
        "snapshot store",
        () =>
        {
            _store.RaiseFormat();
            _files.Finish(_snapshots.ManifestOf(Message.Meta));
            Stage = IncomingStage.Stored;
            return new RaftCommand.SnapshotArrived(Message, _snapshots.MembersOf(Message.Meta), null);
        },
        CancellationToken.None);

    /// <inheritdoc/>
    public void Dispose() => _files.Dispose();

    /// <inheritdoc/>
    public void Delete() => _files.Delete();

    /// <inheritdoc/>
    public void Abandon(IOException failure) => _files.Abandon(failure);

    private void Admit(OpenCheckpoint manifest, long missingBytes)
    {
        if (NodeCheckpoint.ReadRaft(manifest).Meta is var meta && (meta.Index, meta.Term) != (Message.Meta.Index, Message.Meta.Term))
        {
            throw new IOException($"the snapshot of entry {Message.Meta.Index} has the manifest of entry {meta.Index}");
        }

        if (LogReserve.Available(_snapshots.Disk, _snapshots.Directory) is var room && room < missingBytes)
        {
            throw new IOException(
                $"no room for a snapshot of {missingBytes} bytes: the disk of {_snapshots.Directory} has {room} beside the space for the log. "
                + "The member keeps its old data until it has the new: free some space, or replace the member. "
                + _store.Room.AskFor(LogReserve.FreeBytesFor(missingBytes) + (2 * manifest.Reader.Bytes)));
        }
    }
}
