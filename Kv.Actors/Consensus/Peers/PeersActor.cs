using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Google.Protobuf;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;

namespace Kv.Actors.Peers;

/// <summary>The member's peer endpoint: checks and distributes received messages, and keeps a <see cref="PeerActor"/> for each other member.</summary>
/// <remarks>
/// The Raft actor sends it the members as a <see cref="MemberSet"/>. If this member's log lags, another member may be missing from that set or may have moved.
/// Such a member is answered at the URLs in its ping. A removed member is told that it was removed.
/// </remarks>
internal sealed partial class PeersActor : HandlerActor, IWithTimers
{
    private const string Inactive = "peer became inactive (message send to peer failed)";

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan QuietAfterLog = TimeSpan.FromSeconds(10);

    private readonly PeersSetup _setup;
    private readonly Func<ClusterMember, IPeerConnection> _connect;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<ulong, Peer> _peers = [];
    private readonly IActorRef _calls;
    private readonly IActorRef _sender;
    private readonly IActorRef _receiver;
    private readonly string _self;
    private readonly RefusedProcess _refused;
    private readonly MemberListFreshness _freshness;
    private MemberSet _members = MemberSet.Empty;
    private IActorRef _raft = ActorRefs.Nobody;
    private MonotonicTime _loggedRefusal;
    private bool _hasRefused;
    private ulong? _committedAtStart;
    private long _started;

    /// <summary>Creates the endpoint with the known members.</summary>
    /// <param name="connect">Connects to a member.</param>
    public PeersActor(PeersSetup setup, Func<ClusterMember, IPeerConnection> connect)
    {
        (_setup, _connect, _self, _refused) = (setup, connect, setup.Member.Status.Self.ToString(), new RefusedProcess(setup.Forwards.Incarnation.Value));
        _freshness = new MemberListFreshness((2 * setup.ElectionTimeout) + (2 * CheckInterval));
        _calls = Context.ActorOf(ActorProps.Of(() => new PeerRpcActor(setup)), "calls");
        _sender = Context.ActorOf(ActorProps.Of(() => new SnapshotSendActor(setup)), "snapshots-out");
        _receiver = Context.ActorOf(ActorProps.Of(() => new SnapshotReceiveActor(setup)), "snapshots-in");

        Receive<PeerMessage>(Handle);
        Receive<RaftMessage.InstallSnapshot>(wanted => _sender.Tell(wanted));
        Receive<PeerCommand.Send>(send => Send(send.To, send.Message));
        Receive<PeerCommand.Call>(_calls.Forward);
        Receive<MemberSet>(Follow);
        Receive<RaftCommand>(command => _raft.Tell(command));
        Receive<PeerCommand.CheckTimeouts>(_ => CheckTimeouts());
        Receive<PeerCommand.Disconnected>(gone => Disconnected(gone.Member));
        Receive<PeerCommand.Refused>(Refused);
        Receive<PeerCommand.OtherMemberAt>(other => AskOtherLineage([other.Url]));
        Receive<RejoinDecided>(decided => AnswerMembers(decided.Ask, decided.Wait));
        Receive<PeerCommand.Barrier>(barrier => barrier.Passed.TrySetResult());
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(PeerCommand.CheckTimeouts.Instance, PeerCommand.CheckTimeouts.Instance, CheckInterval);
    }

    /// <summary>Escalates every failure to the node, as it can only be a bug.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Escalate);

    private MonotonicTime Now => MonotonicTime.Now(_setup.Shared.Clock);

    /// <summary>Whether the log of earlier runs is applied. Until then the member list is outdated, and it is unknown which members have served.</summary>
    private bool KnowsMembers => _members.Count > 0 && _setup.Member.Status.AppliedIndex >= _committedAtStart;

    private bool FollowsLeader => _setup.Member.Status is { Raft.HasLeader: true, HasCurrentData: true };

    private void Follow(MemberSet members)
    {
        _raft = Sender;
        _members = members;
        _committedAtStart ??= _setup.Member.Status.CommitIndex;
        // A joining member learns the other members from its log. Until then it uses the list that it received when it joined.
        var wanted = members.Find(_setup.Member.Status.Self) is null ? _setup.Known.All.Concat(members.All) : members.All;
        var others = new Dictionary<ulong, ClusterMember>();
        foreach (var member in wanted.Where(member => member.Id != _setup.Member.Status.Self && !members.WasRemoved(member.Id)))
        {
            others[member.Id.Value] = member;                  // the log takes precedence over the list received when joining
        }

        foreach (var (id, peer) in _peers.ToArray())
        {
            if (members.WasRemoved(new NodeId(id)) || (!peer.IsUnknown && !others.ContainsKey(id)))
            {
                Stop(id, peer);
            }
        }

        foreach (var (id, member) in others)
        {
            Start(member, isUnknown: false);
        }

        Publish();
    }

    private void Start(ClusterMember member, bool isUnknown)
    {
        var known = _peers.GetValueOrDefault(member.Id.Value);
        if (member.PeerUrls.IsDefaultOrEmpty)
        {
            if (known is not null)
            {
                Stop(member.Id.Value, known);
            }

            return;
        }

        // After "member update" a member listens at its old URLs until it restarts: they stay until its ping no longer has them.
        var toldUrls = known?.PingedUrls ?? [];
        if (known is not null && !member.IsAt(toldUrls))
        {
            toldUrls = [.. toldUrls.Union(known.Member.PeerUrls.Except(member.PeerUrls))];
        }

        ImmutableArray<string> urls = [.. member.PeerUrls.Union(toldUrls)];
        if (known?.Urls.SequenceEqual(urls) == true)
        {
            _peers[member.Id.Value] = known with { Member = member, IsUnknown = isUnknown };
            return;
        }

        known?.Actor.Tell(PoisonPill.Instance);                // after the messages that it still has to send
        var (setup, id, connection) = (_setup, member.Id, _connect(member with { PeerUrls = urls }));
        var carrier = Context.ActorOf(
            ActorProps.Of(() => new PeerActor(setup, id, connection)).WithDispatcher(Context.Props.Dispatcher), $"{member.Id}-{++_started}");
        var received = _setup.Shared.Metrics.Peers.ReceivedBytes.With(member.Id.ToString());
        _peers[member.Id.Value] = new Peer(carrier, member, urls, toldUrls, isUnknown, received, known?.Forwards ?? new ForwardDeduplicator());
        _setup.Shared.Metrics.Peers.Known.With(_self, member.Id.ToString()).Set(1);
        _log.Info(
            known is null ? "added remote peer" : "updated remote peer",
            [("local-member-id", _self), ("remote-peer-id", member.Id), ("remote-peer-urls", urls.ToArray())]);
    }

    private void Stop(ulong id, Peer peer)
    {
        peer.Actor.Tell(PoisonPill.Instance);                  // after the queued messages, which may tell the member that it was removed
        _peers.Remove(id);
        _freshness.Forget(new NodeId(id));
        _setup.Shared.Metrics.Peers.Known.With(_self, new NodeId(id).ToString()).Set(0);
        _setup.Shared.Metrics.Peers.Active.With(_self, new NodeId(id).ToString()).Set(0);
        _log.Info("removed remote peer", [("local-member-id", _self), ("removed-remote-peer-id", new NodeId(id))]);
    }

    private void Publish()
    {
        _setup.Member.Connected.Follow(_peers.Keys.Select(static id => new NodeId(id)));
        _raft.Tell(new PeerRefs(_peers.ToDictionary(static peer => peer.Key, static peer => peer.Value.Actor)));
    }

    /// <summary>Handles a received message; one that is not from this cluster and for this member is refused.</summary>
    private void Handle(PeerMessage message)
    {
        if (message is PeerMessage.Unreadable unreadable)
        {
            Refuse(message, $"it cannot be read: {unreadable.Reason}");
            return;
        }

        if (message.IsFromStranger)
        {
            ReceiveFromStranger(message);
            return;
        }

        if (message is PeerMessage.MemberListRequest { Rejoins: true } rejoin)
        {
            AskToRejoin(rejoin);
            return;
        }

        if (message is PeerMessage.MemberListRequest ask)
        {
            AnswerQuestion(ask);
            return;
        }

        if (message is PeerMessage.MemberListResponse answer)
        {
            Compare(answer);
            return;
        }

        if (message.Cluster != _setup.Member.Status.Cluster)
        {
            Refuse(message, $"request cluster ID mismatch: local-member-cluster-id {_setup.Member.Status.Cluster} remote-peer-cluster-id {message.Cluster}");
            return;
        }

        if (!IsOwnLineage(message))
        {
            ReceiveFromOtherLineage(message);
            return;
        }

        if (message.To != _setup.Member.Status.Self)
        {
            Refuse(message, $"request ID mismatch: it is for member {message.To}");
            if (message is PeerMessage.Ping forAnother && Lineage.Id != 0)
            {
                AskOtherLineage(forAnother.PeerUrls);          // this member may have been replaced, and may know none of the current members
            }

            return;
        }

        if (_members.WasRemoved(message.From))
        {
            Refuse(message, "rejected message from a removed member");
            if (message is PeerMessage.Ping { PeerUrls: [_, ..] } ping)
            {
                Tell(ping.PeerUrls, message.From, new PeerMessage.Removed());
            }

            return;
        }

        if (message is PeerMessage.Ping unlisted && Lineage.Id != 0 && _members.Find(message.From) is null && IsOnlyVoter(_members))
        {
            AskOtherLineage(unlisted.PeerUrls);                // this volume may be from before the cluster grew
        }

        if (!_peers.TryGetValue(message.From.Value, out var peer))
        {
            if (message is not PeerMessage.Ping { PeerUrls: [_, ..] } stranger || !TryAdmit(stranger, out peer))
            {
                ReceiveFromUnknown(message);
                return;
            }
        }
        else if (message is PeerMessage.Ping { PeerUrls: [_, ..] } ping && FindNew(ping.PeerUrls, peer) is var told && !told.SequenceEqual(peer.PingedUrls))
        {
            peer = Moved(peer, told);
        }

        peer.ReceivedBytes.Add(PeerWire.RoughSize(message));
        if (_setup.Member.Connected.Heard(message.From, Now))
        {
            _freshness.Forget(message.From);
            _log.Info("peer became active", [("peer-id", message.From)]);
            _setup.Shared.Metrics.Peers.Active.With(_self, message.From.ToString()).Set(1);
            if (message is not PeerMessage.Removed)            // Bitnami's container takes this line as proof of membership
            {
                _log.Info("established TCP streaming connection with remote peer", [("local-member-id", _self), ("remote-peer-id", message.From)]);
            }
        }

        Handle(message, peer);
    }

    private void Handle(PeerMessage message, Peer peer)
    {
        switch (message)
        {
            case PeerMessage.Consensus { Message: RaftMessage.InstallSnapshot }:
                Refuse(message, "the snapshot message has no data");
                break;
            case PeerMessage.Consensus consensus:
                if (consensus.Message is RaftMessage.Append)
                {
                    _setup.Member.Connected.CountAppendReceived();
                }
                else if (consensus.Message is RaftMessage.Handshake handshake && handshake.AnswersIncarnation == _setup.Forwards.Incarnation.Value)
                {
                    _refused.Heard(message.From);              // any other message may be meant for the other process
                }

                if (consensus.Number == 0 || peer.Forwards.IsNew(consensus.Incarnation, consensus.Number))
                {
                    _raft.Tell(new RaftCommand.Receive(consensus.Message));
                }

                break;
            case PeerMessage.Ping ping:
                peer.Actor.Tell(new PeerMessage.Pong(ping.SentAt));
                break;
            case PeerMessage.Pong pong:
                var now = Now;
                var took = now.Since(pong.SentAt);
                _setup.Member.Connected.Answered(pong.From, took, now);
                _setup.Shared.Metrics.Peers.RoundTrip.With(pong.From.ToString()).Record(took);
                break;
            case PeerMessage.Ask or PeerMessage.Answer:
                _calls.Tell(message);
                break;
            case PeerMessage.SnapshotAck:
                _sender.Tell(message);
                break;
            case PeerMessage.SnapshotOffer or PeerMessage.SnapshotChunk:
                _receiver.Tell(message);
                break;
            case PeerMessage.Removed:
                _log.Error("this member was removed from the cluster, according to member {0}", Label(message.From));
                Context.Parent.Tell(NodeSupervisorCommand.SelfRemoved.Instance);
                break;
            default:
                Refuse(message, $"{message.GetType().Name} is not expected here");
                break;
        }
    }

    /// <summary>Passes Raft messages of unknown members to Raft, which knows how to treat them; they are answered once their ping has arrived.</summary>
    private void ReceiveFromUnknown(PeerMessage message)
    {
        if (message is PeerMessage.Consensus { Message: not (RaftMessage.InstallSnapshot or RaftMessage.Propose) } consensus)
        {
            _raft.Tell(new RaftCommand.Receive(consensus.Message));
        }
    }

    private bool TryAdmit(PeerMessage.Ping ping, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out Peer? peer)
    {
        peer = null;
        if (_raft.IsNobody() || _peers.Values.Count(static peer => peer.IsUnknown) >= _setup.Limits.MaxUnknownMembers)
        {
            return false;
        }

        Start(new ClusterMember(ping.From, "", ping.PeerUrls, [], IsLearner: false), isUnknown: true);
        Publish();
        return _peers.TryGetValue(ping.From.Value, out peer);
    }

    /// <summary>
    /// Also connects to a member at the URLs in its ping. Without responses that member could not lead, and this member would never learn its new URLs from
    /// the log. Releases up to 0.4.0 open no reversed streams.
    /// </summary>
    /// <param name="peer">The member.</param>
    /// <param name="urls">The result of <see cref="FindNew"/> for its last ping, which replaces the previous result.</param>
    private Peer Moved(Peer peer, ImmutableArray<string> urls)
    {
        var id = peer.Member.Id.Value;
        _peers[id] = peer with { PingedUrls = urls };
        Start(peer.Member, peer.IsUnknown);
        Publish();
        return _peers[id];
    }

    /// <summary>Finds the URLs in a member's ping that are not in the log. If the log has only TLS URLs for the member, URLs without TLS are ignored.</summary>
    private static ImmutableArray<string> FindNew(ImmutableArray<string> urls, Peer peer)
    {
        var hasTls = peer.Member.PeerUrls.All(IsTls);
        return [.. urls.Except(peer.Member.PeerUrls).Where(url => !hasTls || IsTls(url) || peer.PingedUrls.Contains(url))];

        static bool IsTls(string url) => url.StartsWith("https:", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Asks the leader to readmit a member without data. The response contains the new id once that is committed.</summary>
    private void AskToRejoin(PeerMessage.MemberListRequest ask)
    {
        var request = new Protos.Raft.MemberListRequest { PeerUrls = { ask.PeerUrls }, Name = ask.Name, IsReplica = ask.IsReplica };
        _setup.Handlers.AnswerAsync(PeerRpc.Rejoin, request.ToByteArray()).PipeTo(
            Self, success: reply => new RejoinDecided(ask, Encoding.UTF8.GetString(reply.Body.Span)), failure: _ => new RejoinDecided(ask, ""));
    }

    private void AnswerQuestion(PeerMessage.MemberListRequest ask)
    {
        AnswerMembers(ask, wait: "");
        if (!ask.Rejoins && ask.Cluster == _setup.Member.Status.Cluster && (ask.Lineage != Lineage.Tag || _members.Find(ask.From) is null))
        {
            AskOtherLineage(ask.PeerUrls);                     // that member has heard from this one, but its pings may never arrive here
        }
    }

    private void AnswerMembers(PeerMessage.MemberListRequest ask, string wait)
    {
        if (KnowsMembers && !ask.PeerUrls.IsDefaultOrEmpty)    // otherwise it asks once more
        {
            var answer = new PeerMessage.MemberListResponse([.. PublishedMembers()], [.. _members.Removed.Select(static id => id.Value)], ask.Number);
            Tell(ask.PeerUrls, default, answer with { Wait = wait, SenderLineage = Lineage, MayBeBehind = _freshness.MayBeBehind(FollowsLeader, Now) });
        }
    }

    /// <summary>Returns the members with their names, client URLs and keys, which are published by a kind of entry that Raft does not interpret.</summary>
    private IEnumerable<ClusterMember> PublishedMembers()
    {
        var published = _setup.Member.PublishedState.Current.Members;
        return _members.All.Select(member => published.Find(member.Id) is { } known
            ? member with { Name = known.Name, ClientUrls = known.ClientUrls, Key = known.Key, IsReplica = known.IsReplica && member.IsLearner }
            : member);
    }

    private string Label(NodeId member) =>
        (_setup.Member.PublishedState.Current.Members.Find(member) ?? _peers.GetValueOrDefault(member.Value)?.Member)?.Label ?? member.ToString();

    /// <summary>Sends a message to a member that has no <see cref="PeerActor"/>.</summary>
    private void Tell(ImmutableArray<string> urls, NodeId to, PeerMessage message)
    {
        var connection = _connect(new ClusterMember(to, "", urls, [], IsLearner: false));
        connection.TrySend(_setup.Address(message, to));
        connection.Close();
    }

    private void Send(NodeId to, PeerMessage message)
    {
        if (_peers.TryGetValue(to.Value, out var peer))
        {
            peer.Actor.Tell(message);
        }
    }

    private void Refuse(PeerMessage message, string why)
    {
        // An unknown sender can claim any id, so all unknown members share one metric series.
        _setup.Shared.Metrics.Peers.ReceivedFailures.With((_peers.ContainsKey(message.From.Value) ? message.From : default).ToString()).Add();
        var now = Now;
        if (!_hasRefused || now.Since(_loggedRefusal) > QuietAfterLog)
        {
            (_hasRefused, _loggedRefusal) = (true, now);
            _log.Warning("a message from {0} was refused (further refusals may not be logged): {1}", Label(message.From), why);
        }
    }

    private void Refused(PeerCommand.Refused refusal)
    {
        if (_peers.ContainsKey(refusal.By.Value) && _refused.Refused(refusal.By, refusal.Instead, Now))
        {
            _log.Warning(
                "this member already runs at {0}, according to member {1}: this process stays out of the cluster, "
                    + "and exits in {2} s unless the other process exits first", refusal.Instead.At, Label(refusal.By),
                (int)RefusedProcess.Patience.TotalSeconds);
        }
    }

    private void CheckTimeouts()
    {
        var members = _setup.Member.PublishedState.Current.Members;
        var others = _peers.Keys.Count(id => !members.IsReplica(new NodeId(id)));
        if (_refused.Instead(others, Now) is { } instead)
        {
            Context.Parent.Tell(new NodeSupervisorCommand.RunsElsewhere(instead.At));
        }

        _freshness.Check(FollowsLeader, Now);
        foreach (var silent in _setup.Member.Connected.Silent(Now, _setup.Limits.UnreachableAfter))
        {
            _freshness.Silent(silent);
            _log.Warning(Inactive, [("peer-id", silent), ("error", "no message was received from it for a while")]);
            Lost(silent);
            _raft.Tell(new RaftCommand.Unreachable(silent.Value));
            if (_peers.TryGetValue(silent.Value, out var peer))
            {
                peer.Actor.Tell(PeerCommand.Lost.Instance);
            }
        }
    }

    /// <summary>Marks a member as lost when its process has ended. The transport reports this after all of the member's messages.</summary>
    private void Disconnected(NodeId member)
    {
        if (_setup.Member.Connected.Disconnected(member))
        {
            _log.Info(Inactive, [("peer-id", member), ("error", "its connections were closed")]);
            Lost(member);
            _raft.Tell(new RaftCommand.Ended(member.Value));
        }
    }

    private void Lost(NodeId member)
    {
        _setup.Shared.Metrics.Peers.Active.With(_self, member.ToString()).Set(0);
        _setup.Shared.Metrics.Peers.Disconnected.With(_self, member.ToString()).Add();
    }

    /// <param name="Actor">Its <see cref="PeerActor"/>.</param>
    /// <param name="Member">What this member knows of it.</param>
    /// <param name="Urls">The URLs used to reach it: those in the log, then those in its ping.</param>
    /// <param name="PingedUrls">The URLs in its last ping that are not in the log.</param>
    /// <param name="IsUnknown">Whether this member's own list lacks it.</param>
    /// <param name="ReceivedBytes">Counts the bytes received from it.</param>
    /// <param name="Forwards">Drops repeated forwards.</param>
    private sealed record Peer(
        IActorRef Actor, ClusterMember Member, ImmutableArray<string> Urls, ImmutableArray<string> PingedUrls,
        bool IsUnknown, Counter ReceivedBytes, ForwardDeduplicator Forwards);

    private sealed record RejoinDecided(PeerMessage.MemberListRequest Ask, string Wait);
}
