using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;

namespace Kv.Actors.Peers;

/// <summary>Receives a leader's snapshot in chunks (<see cref="IIncomingSnapshot"/>) and tells Raft when it is complete, verified and durable.</summary>
/// <remarks>
/// A partly received snapshot survives a lost connection and a restart: the transfer continues when the same snapshot is offered again, or another
/// with the same segments. While its sender is silent only the files are kept.
/// </remarks>
internal sealed class SnapshotReceiveActor : HandlerActor, IWithTimers
{
    private readonly PeersSetup _setup;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private IIncomingSnapshot? _snapshot;
    private MonotonicTime _started;

    /// <summary>Starts without a transfer.</summary>
    public SnapshotReceiveActor(PeersSetup setup)
    {
        _setup = setup;
        ReceiveAsync<PeerMessage.SnapshotOffer>(offer => OrRefuseAsync(OfferedAsync(offer), offer.From, offer.Id));
        ReceiveAsync<PeerMessage.SnapshotChunk>(chunk => OrRefuseAsync(ArrivedAsync(chunk), chunk.From, chunk.Id));
        Receive<PeerCommand.CheckTimeouts>(_ => End(static snapshot => snapshot.Dispose()));
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private MonotonicTime Now => MonotonicTime.Now(_setup.Shared.Clock);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _snapshot?.Dispose();
        base.PostStop();
    }

    private async Task OfferedAsync(PeerMessage.SnapshotOffer offer)
    {
        var message = new RaftMessage.InstallSnapshot(offer.Meta) { From = offer.From.Value, To = _setup.Member.Status.Self.Value, Term = offer.Term };
        if (offer.Meta.Index <= _setup.Member.Status.CommitIndex)
        {
            Context.Parent.Tell(new RaftCommand.Receive(message));         // the snapshot is not needed: Raft tells the leader this member's index
            Answer(offer.From, offer.Id, 0, SnapshotState.Stored);
            return;
        }

        if (offer.Term < _snapshot?.Message.Term)
        {
            return;                                            // from a leader that was deposed
        }

        if (_snapshot is null || !_snapshot.Id.Span.SequenceEqual(offer.Id.Span))
        {
            End(_snapshot?.HasSegments == true ? static other => other.Dispose() : static other => other.Delete());
            _started = Now;
            _snapshot = offer.HasSegments
                ? new IncomingSegmentSnapshot(_setup.Member, _setup.Shared.Executor, offer.Id, message)
                : await IncomingSnapshot.OpenAsync(_setup.Member.Snapshots, _setup.Shared.Executor, offer, message).ConfigureAwait(true);
        }

        _snapshot.Message = message;
        AskForMore(_snapshot);
    }

    private async Task ArrivedAsync(PeerMessage.SnapshotChunk chunk)
    {
        if (_snapshot is not { } snapshot || !snapshot.Id.Span.SequenceEqual(chunk.Id.Span))
        {
            return;
        }

        // After a segment that was here already, the next needed byte may be in the middle of a chunk.
        var known = snapshot.Offset - chunk.Offset;
        if (known >= chunk.Data.Length)
        {
            return;                                            // the sender takes a repeated answer for a loss, and would send more duplicates
        }

        var isNext = known == 0 || (known > 0 && snapshot.HasSegments && !chunk.IsTail);
        if (isNext && chunk.IsTail)
        {
            await StoreAsync(snapshot, chunk.Data).ConfigureAwait(true);
            return;
        }

        if (isNext)
        {
            await snapshot.WriteAsync(chunk.Data[(int)known..]).ConfigureAwait(true);
        }

        AskForMore(snapshot);
    }

    private async Task StoreAsync(IIncomingSnapshot snapshot, ReadOnlyMemory<byte> tail)
    {
        var (from, index) = (snapshot.From, snapshot.Message.Meta.Index);
        if (await snapshot.StoreAsync(tail).ConfigureAwait(true) is { } arrived)
        {
            End(static stored => stored.Dispose());
            _setup.Shared.Metrics.Peers.SnapshotReceiveSuccesses.With(from.ToString()).Add();
            _setup.Shared.Metrics.Peers.SnapshotReceiveDuration.With(from.ToString()).Record(Now.Since(_started));
            _log.Info("received and saved database snapshot: snapshot-index {0} bytes {1} from {2}", index, snapshot.Offset + tail.Length, from);
            Context.Parent.Tell(arrived);
            Answer(from, snapshot.Id, snapshot.Offset, SnapshotState.Stored);
            return;
        }

        _log.Warning("the snapshot from {0} was corrupted in transit: snapshot-index {1}", from, index);
        if (snapshot.Stage == IncomingStage.Closed)
        {
            throw new IOException("the received snapshot does not match the one that was sent");
        }

        AskForMore(snapshot);
    }

    /// <summary>Refuses a snapshot when the disk fails, or when its checksum was wrong too often.</summary>
    private async Task OrRefuseAsync(Task handling, NodeId from, ReadOnlyMemory<byte> id)
    {
        try
        {
            await handling.ConfigureAwait(true);
        }
        catch (IOException failure)
        {
            _log.Error(failure, "failed to receive a snapshot: {0}", failure.Message);
            End(snapshot => snapshot.Abandon(failure));
            _setup.Shared.Metrics.Peers.SnapshotReceiveFailures.With(from.ToString()).Add();
            Answer(from, id, 0, SnapshotState.Refused, failure.Message);
        }
    }

    private void End(Action<IIncomingSnapshot> how)
    {
        if (_snapshot is { } snapshot)
        {
            _snapshot = null;
            Timers.Cancel(PeerCommand.CheckTimeouts.Instance);
            _setup.Shared.Metrics.Peers.SnapshotReceives.With(snapshot.From.ToString()).Set(0);
            how(snapshot);
        }
    }

    private void AskForMore(IIncomingSnapshot snapshot)
    {
        Timers.StartSingleTimer(PeerCommand.CheckTimeouts.Instance, PeerCommand.CheckTimeouts.Instance, _setup.Limits.SnapshotTimeout);
        _setup.Shared.Metrics.Peers.SnapshotReceives.With(snapshot.From.ToString()).Set(1);
        Answer(snapshot.From, snapshot.Id, snapshot.Offset, SnapshotState.Wanted);
    }

    private static void Answer(NodeId to, ReadOnlyMemory<byte> id, long offset, SnapshotState state, string reason = "") =>
        Context.Parent.Tell(new PeerCommand.Send(to, new PeerMessage.SnapshotAck(id, offset, state, reason) { ReadsSegments = true }));
}
