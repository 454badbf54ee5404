using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;

namespace Kv.Actors.Peers;

/// <summary>Addresses messages to one other member and sends all that are queued in one write; also pings the member.</summary>
/// <remarks>Accepts a <see cref="RaftMessage"/> or a <see cref="PeerMessage"/> to send, and <see cref="PeerCommand"/>s of its parent.</remarks>
internal sealed class PeerActor : HandlerActor, IWithTimers
{
    private readonly PeersSetup _setup;
    private readonly NodeId _member;
    private readonly IPeerConnection _connection;
    private readonly Counter _sentBytes;
    private readonly Counter _sentFailures;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private MonotonicTime _quietUntil;
    private bool _flushing;

    /// <summary>Starts pinging at once.</summary>
    /// <param name="setup">Shared by all peer actors.</param>
    /// <param name="member">The other member.</param>
    /// <param name="connection">The connection to it; closed when this actor stops.</param>
    public PeerActor(PeersSetup setup, NodeId member, IPeerConnection connection)
    {
        (_setup, _member, _connection) = (setup, member, connection);
        _sentBytes = setup.Shared.Metrics.Peers.SentBytes.With(member.ToString());
        _sentFailures = setup.Shared.Metrics.Peers.SentFailures.With(member.ToString());

        Receive<RaftMessage>(Send);
        Receive<PeerMessage>(message => Send(setup.Address(message, _member)));
        Receive<PeerCommand.Flush>(_ =>
        {
            _flushing = false;
            _connection.Flush();
        });
        Receive<PeerCommand.PingNow>(_ => Self.Tell(new PeerMessage.Ping(MonotonicTime.Now(_setup.Shared.Clock), _setup.PeerUrls)));
        Receive<PeerCommand.Lost>(_ => _connection.Reset());
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(PeerCommand.PingNow.Instance, PeerCommand.PingNow.Instance, TimeSpan.Zero, _setup.Limits.PingInterval);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _connection.Close();
        base.PostStop();
    }

    private void Send(RaftMessage message)
    {
        if (message is RaftMessage.Append)
        {
            _setup.Member.Connected.CountAppendSent();
        }

        var isForward = message is RaftMessage.Propose;
        Send(
            new PeerMessage.Consensus(message, isForward ? _setup.Forwards.Incarnation.Value : 0, isForward ? _setup.Forwards.Next() : 0)
            {
                Cluster = _setup.Member.Status.Cluster,
                From = _setup.Member.Status.Self,
                To = _member,
                Lineage = _setup.Member.Status.Lineage.Tag,
            });
    }

    private void Send(PeerMessage message)
    {
        if (!_connection.TrySend(message))
        {
            _sentFailures.Add();
            LogDropped(message);
            if (PeerMessagePriority.IsBulk(message))
            {
                // Entries may have been dropped with it: Raft sends again from what the member has acknowledged.
                Context.Parent.Tell(new RaftCommand.Unreachable(_member.Value));
            }

            return;
        }

        _sentBytes.Add(PeerWire.RoughSize(message));
        if (_setup.Member.Connected.ConnectedSince(_member) is null)
        {
            _sentFailures.Add();                               // the member is silent: the usual alert for a member that is down uses this metric
        }

        if (!_flushing)
        {
            _flushing = true;
            Self.Tell(PeerCommand.Flush.Instance);             // queued after the messages now in the mailbox, so that they go in one write
        }
    }

    /// <summary>Logs, at most every ten seconds, that a reachable member receives messages too slowly.</summary>
    private void LogDropped(PeerMessage message)
    {
        var now = MonotonicTime.Now(_setup.Shared.Clock);
        if (!_connection.TakeOverflow() || now < _quietUntil || _setup.Member.Connected.ConnectedSince(_member) is null)
        {
            return;
        }

        _quietUntil = now.Plus(TimeSpan.FromSeconds(10));
        _log.Warning(
            "dropped internal Raft message since sending buffer is full (overloaded network)",
            [
                ("message-type", (message as PeerMessage.Consensus)?.Message.GetType().Name ?? message.GetType().Name),
                ("local-member-id", _setup.Member.Status.Self),
                ("remote-peer-id", _member), ("remote-peer-active", true),
            ]);
    }
}
