using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.State;

namespace Kv.Actors.Peers;

/// <summary>Sends snapshots to members that lag beyond the log, as <see cref="OutgoingSnapshots"/> decides.</summary>
/// <remarks>
/// A new checkpoint is written, and its manifest and segments are sent. In data format 1, the published state is written to a bbolt file instead, and is sent
/// while it is being written. The result is always reported to Raft, which sends the member nothing else until then. Raft requests another snapshot soon after
/// a failure, so failures are reported with a delay, to avoid filling a full disk again and again.
/// </remarks>
internal sealed class SnapshotSendActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(10);
    private readonly PeersSetup _setup;
    private readonly OutgoingSnapshots _snapshots;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private ulong _held;
    private bool _isReading;
    private bool _isCheckDue;

    /// <summary>Starts without a transfer.</summary>
    public SnapshotSendActor(PeersSetup setup)
    {
        (_setup, _snapshots) =
            (setup, new OutgoingSnapshots(setup.Limits, setup.Shared.Metrics.Peers, setup.Member.Status.Self, Incarnation.From(setup.Shared.Clock)));
        Receive<RaftMessage.InstallSnapshot>(Want);
        Receive<SourceOpened>(opened => Write(opened.Source, opened.Root));
        Receive<CheckpointSaved>(saved => OpenCheckpoint(saved.Id));
        Receive<CheckpointOpened>(Offer);
        Receive<SourceGrew>(grew => Grew(grew.Source));
        Receive<SourceFailed>(GiveUp);
        Receive<PeerMessage.SnapshotAck>(Acknowledged);
        Receive<ChunkRead>(EndRead);
        Receive<PeerCommand.CheckTimeouts>(_ => CheckTimeouts());
        Receive<RaftCommand.SnapshotReported>(static failed => Context.Parent.Tell(failed));
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private MonotonicTime Now => MonotonicTime.Now(_setup.Shared.Clock);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _snapshots.Dispose();
        base.PostStop();
    }

    private void Want(RaftMessage.InstallSnapshot wanted)
    {
        if (!Timers.IsTimerActive(PeerCommand.CheckTimeouts.Instance))
        {
            Timers.StartPeriodicTimer(PeerCommand.CheckTimeouts.Instance, PeerCommand.CheckTimeouts.Instance, CheckInterval);
        }

        Timers.Cancel(wanted.To);                              // a new request: forget the failure of the last one
        CarryOut(_snapshots.Want(wanted, Now));
        OpenSource();
    }

    /// <summary>Starts saving the published state if it is new enough for a waiting transfer.</summary>
    private void OpenSource()
    {
        var root = _setup.Member.PublishedState.Current;
        if (_snapshots.TakeNextId(root.AppliedIndex) is not { } id)
        {
            return;
        }

        if (!_setup.Member.Checkpoints.UsesSegments(root))
        {
            CreateFile(id, root);
            return;
        }

        var saved = _setup.Shared.Executor.Promise();
        Context.Parent.Tell(new RaftCommand.Checkpoint(saved));
        saved.Task.PipeTo(Self, success: () => new CheckpointSaved(id), failure: static cause => new SourceFailed(null, cause));
    }

    private void CreateFile(byte[] id, StoreRoot root)
    {
        var snapshots = _setup.Member.Snapshots;
        _setup.Shared.Executor.Run("snapshot open", () => new SourceOpened(SnapshotSource.Create(snapshots, id, root), root), CancellationToken.None)
            .PipeTo(Self, failure: static cause => new SourceFailed(null, cause));
    }

    private void OpenCheckpoint(byte[] id)
    {
        var segments = _setup.Member.Checkpoints.Segments;
        _setup.Shared.Executor.Run("snapshot open", () => new CheckpointOpened(id, SegmentSource.Open(segments, id)), CancellationToken.None)
            .PipeTo(Self, failure: static cause => new SourceFailed(null, cause));
    }

    private void Offer(CheckpointOpened opened)
    {
        if (opened.Source is null)
        {
            CreateFile(opened.Id, _setup.Member.PublishedState.Current);       // the checkpoint began just before the change of format
            return;
        }

        CarryOut(_snapshots.Add(opened.Source, Now));
    }

    private void Write(SnapshotSource source, StoreRoot root)
    {
        var self = Self;
        var values = _setup.Member.Checkpoints.Segments.Values;
        _setup.Shared.Executor.Run("snapshot send", () => source.Write(root, () => self.Tell(new SourceGrew(source), ActorRefs.NoSender), values))
            .PipeTo(self, success: () => new SourceGrew(source), failure: cause => new SourceFailed(source, cause));
        CarryOut(_snapshots.Add(source, Now));
    }

    private void Grew(SnapshotSource source)
    {
        _snapshots.Grow(source);
        SendChunks();
        OpenSource();
    }

    private void GiveUp(SourceFailed failed)
    {
        _log.Error(failed.Cause, "failed to write an outgoing snapshot, retrying later: {0}", failed.Cause.Message);
        CarryOut(_snapshots.GiveUp(failed.Source, failed.Cause.Message, Now));
        OpenSource();
    }

    private void Acknowledged(PeerMessage.SnapshotAck ack)
    {
        if (_snapshots.Acknowledge(ack, Now) is not { } snapshot)
        {
            return;                                            // the transfer was abandoned
        }

        if (snapshot.Stage == OutgoingStage.Sending)
        {
            SendChunks();
            return;
        }

        CarryOut(snapshot);
    }

    /// <summary>Starts reading the next chunk, unless one is being read.</summary>
    /// <remarks>The actor handles messages meanwhile. On a slow disk, each queued acknowledgement would cause the same chunks to be read again.</remarks>
    private void SendChunks()
    {
        while (!_isReading && _snapshots.TakeNextChunk() is { } next)
        {
            var (snapshot, offset, bytes) = next;
            var source = snapshot.Source!;
            if (bytes == 0)
            {
                Send(snapshot, new PeerMessage.SnapshotChunk(source.Id, offset, source.Tail, IsTail: true));
                continue;
            }

            _isReading = true;
            _setup.Shared.Executor.Run("snapshot chunk", () => source.Read(offset, bytes), CancellationToken.None).PipeTo(
                Self, success: data => new ChunkRead(snapshot, offset, data, null), failure: cause => new ChunkRead(snapshot, offset, [], cause));
        }
    }

    private void EndRead(ChunkRead read)
    {
        _isReading = false;
        var snapshot = read.Snapshot;
        if (read.Failure is IOException failure)
        {
            CarryOut(_snapshots.GiveUp(snapshot.Source, failure.Message, Now));
        }
        else if (read.Failure is { } unexpected)
        {
            GiveUp(new SourceFailed(snapshot.Source, unexpected));     // logs it with its stack trace
        }
        else if (snapshot.Stage == OutgoingStage.Sending)
        {
            Send(snapshot, new PeerMessage.SnapshotChunk(snapshot.Source!.Id, read.Offset, read.Data, IsTail: false));
        }

        if (_isCheckDue)
        {
            CheckTimeouts();
        }

        SendChunks();
    }

    private void CheckTimeouts()
    {
        _isCheckDue = _isReading;                              // the check may close the file that is being read
        if (_isCheckDue)
        {
            return;
        }

        CarryOut(_snapshots.CheckTimeouts(Now));
        CarryOut(_snapshots.GiveUpOutdated(_setup.Member.PublishedState.Current.Members.IsReplica, Now));
        OpenSource();
        if (_snapshots.IsIdle)
        {
            Timers.Cancel(PeerCommand.CheckTimeouts.Instance);
        }
    }

    /// <summary>Offers snapshots to members, and tells Raft which transfers have ended and from which index it must keep the log.</summary>
    private void CarryOut(params IEnumerable<OutgoingSnapshot> changed)
    {
        foreach (var snapshot in changed)
        {
            var (index, member) = (snapshot.Index, snapshot.Member);
            switch (snapshot.Stage)
            {
                case OutgoingStage.Sending:
                    if (snapshot.OfferedAt is null)
                    {
                        _log.Info("sending database snapshot: snapshot-index {0} remote-peer-id {1}", index, member);
                    }

                    Send(snapshot, snapshot.Offer(Now));
                    break;
                case OutgoingStage.Delivered:
                    _log.Info(
                        "sent database snapshot: snapshot-index {0} remote-peer-id {1} bytes {2} took {3} ms",
                        index, member, snapshot.SentBytes, snapshot.Took.TotalMilliseconds);
                    Context.Parent.Tell(new RaftCommand.SnapshotReported(member.Value, Delivered: true));
                    break;
                case OutgoingStage.Failed:
                    _log.Warning("failed to send database snapshot: snapshot-index {0} remote-peer-id {1}: {2}", index, member, snapshot.Failure);
                    Timers.StartSingleTimer(member.Value, new RaftCommand.SnapshotReported(member.Value, Delivered: false), PauseAfterFailure);
                    break;
            }
        }

        if (_held != _snapshots.HeldIndex)
        {
            _held = _snapshots.HeldIndex;
            Context.Parent.Tell(new RaftCommand.HoldLog(_held));
        }
    }

    private static void Send(OutgoingSnapshot snapshot, PeerMessage message) => Context.Parent.Tell(new PeerCommand.Send(snapshot.Member, message));

    /// <summary>The file was created.</summary>
    private sealed record SourceOpened(SnapshotSource Source, StoreRoot Root);

    /// <summary>The checkpoint for the snapshot with this id is durable.</summary>
    private sealed record CheckpointSaved(byte[] Id);

    /// <summary>That checkpoint was opened; the source is null if it is of format 1.</summary>
    private sealed record CheckpointOpened(byte[] Id, SegmentSource? Source);

    /// <summary>More of a file can be sent.</summary>
    private sealed record SourceGrew(SnapshotSource Source);

    /// <summary>A chunk was read, or could not be.</summary>
    private sealed record ChunkRead(OutgoingSnapshot Snapshot, long Offset, byte[] Data, Exception? Failure);

    /// <summary>A file could not be created or written.</summary>
    private sealed record SourceFailed(ISnapshotSource? Source, Exception Cause);
}
