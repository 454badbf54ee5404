using Akka.Actor;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Tests.Raft;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Peers;

/// <summary>Tests which messages the peer endpoint accepts and refuses, and its answers.</summary>
public sealed class PeersActorTests : PatientTestKit
{
    private static readonly NodeId _self = new(1);
    private static readonly NodeId _two = new(2);
    private readonly NodeStatus _status = new(_self, new ClusterId(9));
    private readonly PeerConnectivity _table = new();
    private readonly PeerRpcHandlers _handlers = new();
    private readonly FakeTimeProvider _clock = new();
    private readonly NodeMetrics _metrics = new(new MetricsRegistry());
    private readonly Dictionary<string, Recorder> _wires = [];
    private readonly Recorder _raft;
    private readonly Recorder _node;
    private readonly IActorRef _peers;
    private readonly PeersSetup _setup;

    public PeersActorTests()
        : base("""akka { loglevel = OFF, scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit" }""")
    {
        var machine = new StateMachine(_self, 0);
        var member = new MemberState(
            _status, new PublishedState(machine.Root), new ProposalTable(_self, 0, limit: 10), _table, new ReceivedSnapshots(new SimDisk(1), "/snap"));
        _setup = new PeersSetup(member, new SharedServices(_clock, BackgroundExecutor.Threads, _metrics), new PeerLimits { MaxUnknownMembers = 1 })
        {
            Forwards = new ForwardSequence(new Incarnation(7)),
            PeerUrls = ["http://one:1"],
            Handlers = _handlers,
        };
        _raft = new Recorder(Sys);
        _node = new Recorder(Sys, Props.Create(() => new PeersActor(_setup, member => new RecordedConnection(Wire(member.PeerUrls.Last()).Ref))));
        _peers = _node.Child;
        _peers.Tell(Members(1, 2, 3), _raft.Ref);
    }

    [Fact]
    public async Task Messages_pass_between_a_member_and_raft_with_sender_and_cluster()
    {
        var refs = await RefsAsync();
        Receive(new PeerMessage.Consensus(Heartbeat(from: 2)), _two);
        Assert.IsType<RaftMessage.Heartbeat>((await _raft.NextAsync<RaftCommand.Receive>()).Message);
        Assert.NotNull(_table.ConnectedSince(_two));
        refs.ByMember[2].Tell(Heartbeat(from: 1));
        var sent = await Wire("http://m2:1").NextAsync<PeerMessage.Consensus>();
        Assert.Equal((new ClusterId(9), _self, _two), (sent.Cluster, sent.From, sent.To));
    }

    [Fact]
    public async Task Messages_of_another_cluster_for_another_member_or_unreadable_are_refused_and_counted()
    {
        Receive(new PeerMessage.Consensus(Heartbeat(from: 2)), _two, cluster: 8);
        Receive(new PeerMessage.Consensus(Heartbeat(from: 2)), _two, to: 5);
        _peers.Tell(new PeerMessage.Unreadable("manifest 'x'"));
        Receive(new PeerMessage.Consensus(new RaftMessage.InstallSnapshot(SnapshotMeta.Empty) { From = 2, To = 1 }), _two);
        Receive(new PeerMessage.Pong(default), new NodeId(71), cluster: 8);
        Receive(new PeerMessage.Pong(default), new NodeId(72), cluster: 8);
        Receive(new PeerMessage.Ping(default, ["http://m2:1"]), _two);
        await Wire("http://m2:1").NextAsync<PeerMessage.Pong>();           // behind all of those
        Assert.Empty((await _raft.TakeAsync()).OfType<RaftCommand.Receive>());
        // Strangers have no series of their own.
        Assert.Equal((3L, 3L), (_metrics.Peers.ReceivedFailures.With("2").Value, _metrics.Peers.ReceivedFailures.With("0").Value));
    }

    [Fact]
    public async Task A_forwarded_proposal_that_arrives_twice_is_accepted_once()
    {
        var forward = new PeerMessage.Consensus(
            new RaftMessage.Propose([new Entry(0, 0, EntryType.Normal, new byte[1])]) { From = 2, To = 1 }, Incarnation: 5, Number: 1);
        Receive(forward, _two);
        Receive(forward, _two);
        Receive(new PeerMessage.Ping(default, ["http://m2:1"]), _two);
        await Wire("http://m2:1").NextAsync<PeerMessage.Pong>();
        Assert.Single((await _raft.TakeAsync()).OfType<RaftCommand.Receive>());
    }

    [Fact]
    public async Task A_removed_member_is_notified_and_a_notified_member_tells_its_node()
    {
        _peers.Tell(Members(1, 2, 3).Without(_two), _raft.Ref);
        Receive(new PeerMessage.Consensus(Heartbeat(from: 2)), _two);
        Receive(new PeerMessage.Ping(default, ["http://m2:1"]), _two);
        await Wire("http://m2:1").NextAsync<PeerMessage.Removed>();
        Receive(new PeerMessage.Removed(), new NodeId(3));
        await _node.NextAsync<NodeSupervisorCommand.SelfRemoved>();
        Assert.Empty((await _raft.TakeAsync()).OfType<RaftCommand.Receive>());
    }

    [Fact]
    public async Task A_bounded_number_of_unknown_members_are_answered_at_the_urls_that_they_give()
    {
        Receive(new PeerMessage.Ping(new MonotonicTime(5), ["http://m7:1"]), new NodeId(7));
        Assert.Equal(new MonotonicTime(5), (await Wire("http://m7:1").NextAsync<PeerMessage.Pong>()).SentAt);
        Assert.Contains(7UL, (await _raft.NextAsync<PeerRefs>(static refs => refs.ByMember.Count == 3)).ByMember.Keys);
        Receive(new PeerMessage.Ping(default, ["http://m8:1"]), new NodeId(8));
        Receive(new PeerMessage.Ping(default, ["http://m2:1"]), _two);
        await Wire("http://m2:1").NextAsync<PeerMessage.Pong>();
        Assert.Empty(await Wire("http://m8:1").TakeAsync());
    }

    /// <summary>Regression: the member was answered at its old, unused URL. It could not lead, so this member never learned the new URL from the log.</summary>
    [Fact]
    public async Task A_moved_member_is_answered_at_the_url_that_it_gives_until_the_log_has_that_url()
    {
        Receive(new PeerMessage.Ping(new MonotonicTime(5), ["http://m2:2"]), _two);
        Assert.Equal(new MonotonicTime(5), (await Wire("http://m2:2").NextAsync<PeerMessage.Pong>()).SentAt);
        await _raft.NextAsync<PeerRefs>();
        var moved = (await _raft.NextAsync<PeerRefs>()).ByMember[2];
        _peers.Tell(Members(1, 2, 3, 4), _raft.Ref);
        Assert.Equal(moved, (await _raft.NextAsync<PeerRefs>()).ByMember[2]);
        var known = Members(1, 2, 3, 4);
        _peers.Tell(known.With(known.Find(_two)! with { PeerUrls = ["http://m2:2"] }), _raft.Ref);
        Assert.NotEqual(moved, (await _raft.NextAsync<PeerRefs>()).ByMember[2]);      // no more attempts at the old one
        Receive(new PeerMessage.Ping(new MonotonicTime(6), ["http://m2:2"]), _two);
        await Wire("http://m2:2").NextAsync<PeerMessage.Pong>(static pong => pong.SentAt.Nanoseconds == 6);
    }

    /// <summary>Regression: a leader that was updated to https could not be answered until its restart, and writes stopped.</summary>
    [Fact]
    public async Task An_updated_member_is_also_tried_at_its_old_url_until_it_has_restarted()
    {
        var (connected, known) = (new Recorder(Sys), Members(1, 2));
        var node = new Recorder(Sys, Props.Create(() => new PeersActor(_setup, member => Connect(connected, member))));
        node.Child.Tell(known, _raft.Ref);
        node.Child.Tell(known.With(known.Find(_two)! with { PeerUrls = ["https://m2:1"] }), _raft.Ref);
        foreach (var url in (string[])["http://m2:1", "https://m2:1", "http://m2:1"])
        {
            node.Child.Tell(new PeerMessage.Ping(default, [url]) { Cluster = new ClusterId(9), From = _two, To = _self });
        }

        node.Child.Tell(Members(1, 3), _raft.Ref);
        foreach (var urls in (string[])["http://m2:1", "https://m2:1 http://m2:1", "https://m2:1", "http://m3:1"])
        {
            Assert.Equal(urls, await connected.NextAsync<string>());
        }
    }

    [Fact]
    public async Task A_member_that_moved_again_is_no_longer_tried_at_the_url_that_it_gave()
    {
        Receive(new PeerMessage.Ping(new MonotonicTime(5), ["http://m2:2"]), _two);
        await Wire("http://m2:2").NextAsync<PeerMessage.Pong>();
        Receive(new PeerMessage.Ping(new MonotonicTime(6), ["http://m2:1"]), _two);
        Assert.Equal(new MonotonicTime(6), (await Wire("http://m2:1").NextAsync<PeerMessage.Pong>()).SentAt);
    }

    [Fact]
    public async Task A_joining_member_gets_the_member_list()
    {
        _peers.Tell(new PeerMessage.MemberListRequest(["http://m9:1"], 5));
        var answer = await Wire("http://m9:1").NextAsync<PeerMessage.MemberListResponse>();
        Assert.Equal((new ClusterId(9), 5UL), (answer.Cluster, answer.Number));
        Assert.Equal([1UL, 2, 3], answer.Members.Select(static member => member.Id.Value));
    }

    /// <summary>Until then its member list is outdated: a member that was replaced since would get the id of its predecessor.</summary>
    [Fact]
    public async Task The_member_list_is_served_once_the_log_has_been_replayed()
    {
        _status.PublishCommit(8);
        var node = new Recorder(Sys, Props.Create(() => new PeersActor(_setup, member => new RecordedConnection(Wire(member.PeerUrls[0]).Ref))));
        node.Child.Tell(Members(1, 2), _raft.Ref);
        node.Child.Tell(new PeerMessage.MemberListRequest(["http://m9:1"], 5));
        node.Child.Tell(new PeerMessage.Ping(default, ["http://m2:1"]) { Cluster = new ClusterId(9), From = _two, To = _self });
        await Wire("http://m2:1").NextAsync<PeerMessage.Pong>();
        _status.PublishApplied(8);
        node.Child.Tell(Members(1, 2, 3), _raft.Ref);
        node.Child.Tell(new PeerMessage.MemberListRequest(["http://m9:1"], 6));
        var answer = await Wire("http://m9:1").NextAsync<PeerMessage.MemberListResponse>();
        Assert.Equal((6UL, 3), (answer.Number, answer.Members.Length));
    }

    /// <summary>Until then it cannot tell a late member of its own restore from one that has served and has restored the same backup again.</summary>
    [Fact]
    public async Task A_member_of_a_pending_restore_is_answered_once_the_log_has_been_replayed()
    {
        const ulong Backup = 0x4b;
        _status.Lineage = new Lineage(0x9e, LineageOrigin.Restore, Backup);
        _status.PublishCommit(8);
        var node = new Recorder(Sys, Props.Create(() => new PeersActor(_setup, member => new RecordedConnection(Wire(member.PeerUrls[0]).Ref))));
        node.Child.Tell(Members(1, 2), _raft.Ref);
        var ping = new PeerMessage.Ping(default, ["http://m2:1"]) { Cluster = new ClusterId(9), From = _two, To = _self };
        var pending = new LineageTag(0, Backup);

        node.Child.Tell(ping with { SentAt = new MonotonicTime(5), Lineage = pending });
        node.Child.Tell(ping with { SentAt = new MonotonicTime(6), Lineage = _status.Lineage.Tag });
        Assert.Equal(new MonotonicTime(6), (await Wire("http://m2:1").NextAsync<PeerMessage.Pong>()).SentAt);

        _status.PublishApplied(8);
        node.Child.Tell(ping with { SentAt = new MonotonicTime(7), Lineage = pending });
        Assert.Equal(new MonotonicTime(7), (await Wire("http://m2:1").NextAsync<PeerMessage.Pong>()).SentAt);
    }

    [Fact]
    public async Task A_call_goes_to_the_current_leader_is_repeated_at_the_next_and_returns()
    {
        var reply = new TaskCompletionSource<PeerReply>();
        _peers.Tell(new PeerCommand.Call(default, PeerRpc.KeepAlive, new byte[] { 1 }, reply));
        await RefsAsync();
        Receive(new PeerMessage.Ask(99, PeerRpc.HashKv, default), _two);
        await Wire("http://m2:1").NextAsync<PeerMessage.Answer>();         // behind the call: its timer runs
        _status.Publish(new RaftView(2, 2, Role.Follower, false, false));
        await AdvanceAsync(TimeSpan.FromMilliseconds(100));
        var ask = await Wire("http://m2:1").NextAsync<PeerMessage.Ask>();
        Receive(new PeerMessage.Answer(ask.Id, KvError.NotLeader, default), _two);
        await PingedAsync();
        _status.Publish(new RaftView(3, 3, Role.Follower, false, false));
        await AdvanceAsync(TimeSpan.FromMilliseconds(100));
        ask = await Wire("http://m3:1").NextAsync<PeerMessage.Ask>();
        Receive(new PeerMessage.Answer(ask.Id, KvError.NotPrimaryLessor, default), _two);          // late: the next leader has been asked since
        Receive(new PeerMessage.Answer(ask.Id, KvError.None, new byte[] { 2 }), new NodeId(3));
        Assert.Equal([2], (await reply.Task.WaitAsync(Patience)).Body.ToArray());
    }

    [Fact]
    public async Task A_late_answer_to_the_previous_run_does_not_answer_a_call_of_this_run()
    {
        var setup = _setup with { Forwards = new ForwardSequence(new Incarnation(6)) };
        var before = new Recorder(Sys, Props.Create(() => new PeersActor(setup, member => new RecordedConnection(Wire(member.PeerUrls[0]).Ref))));
        before.Child.Tell(Members(1, 2), _raft.Ref);
        before.Child.Tell(new PeerCommand.Call(_two, PeerRpc.KeepAlive, new byte[] { 0 }, new TaskCompletionSource<PeerReply>()));
        var late = await Wire("http://m2:1").NextAsync<PeerMessage.Ask>();
        var reply = new TaskCompletionSource<PeerReply>();
        _peers.Tell(new PeerCommand.Call(_two, PeerRpc.KeepAlive, new byte[] { 1 }, reply));
        var ask = await Wire("http://m2:1").NextAsync<PeerMessage.Ask>(static ask => ask.Body.Span[0] == 1);
        Receive(new PeerMessage.Answer(late.Id, KvError.None, new byte[] { 2 }), _two);
        Receive(new PeerMessage.Answer(ask.Id, KvError.None, new byte[] { 3 }), _two);
        Assert.Equal([3], (await reply.Task.WaitAsync(Patience)).Body.ToArray());
    }

    [Fact]
    public async Task A_call_without_a_leader_ends_with_etcds_no_leader()
    {
        var reply = new TaskCompletionSource<PeerReply>();
        _peers.Tell(new PeerCommand.Call(default, PeerRpc.KeepAlive, new byte[] { 1 }, reply));
        for (var rounds = 0; rounds < 1000 && !reply.Task.IsCompleted; rounds++)
        {
            await AdvanceAsync(TimeSpan.FromMilliseconds(100));    // its timer may start late, but its deadline does not
            await PingedAsync();
        }

        Assert.Equal(KvError.NoLeader, (await reply.Task.WaitAsync(Patience)).Error);
    }

    [Fact]
    public async Task Calls_from_other_members_are_answered_by_their_handler()
    {
        _handlers.Serve(PeerRpc.Promote, static body => Task.FromResult(new PeerReply(KvError.LearnerNotReady, default)));
        Receive(new PeerMessage.Ask(4, PeerRpc.Promote, new byte[] { 8, 1 }), _two);
        Assert.Equal(KvError.LearnerNotReady, (await Wire("http://m2:1").NextAsync<PeerMessage.Answer>(static answer => answer.Id == 4)).Error);
        Receive(new PeerMessage.Ask(5, PeerRpc.HashKv, default), _two);
        Assert.Equal(KvError.NotCapable, (await Wire("http://m2:1").NextAsync<PeerMessage.Answer>(static answer => answer.Id == 5)).Error);
    }

    [Fact]
    public async Task A_member_that_falls_silent_is_reported_to_raft_once_and_counted()
    {
        Receive(new PeerMessage.Pong(default), _two);
        await PingedAsync();
        await AdvanceAsync(TimeSpan.FromSeconds(4));
        Assert.Equal(2UL, (await _raft.NextAsync<RaftCommand.Unreachable>()).Member);
        Assert.Equal(1, _metrics.Peers.Disconnected.With("1", "2").Value);
        Assert.Null(_table.ConnectedSince(_two));
    }

    [Fact]
    public async Task A_member_whose_connections_ended_is_lost_at_once_and_back_with_its_next_message()
    {
        Receive(new PeerMessage.Pong(default), _two);
        _peers.Tell(new PeerCommand.Disconnected(_two));
        _peers.Tell(new PeerCommand.Disconnected(_two));
        Assert.Equal(2UL, (await _raft.NextAsync<RaftCommand.Ended>()).Member);
        await PingedAsync();
        Assert.Null(_table.ConnectedSince(_two));
        Assert.Equal(1, _metrics.Peers.Disconnected.With("1", "2").Value);
        Receive(new PeerMessage.Pong(default), _two);
        await PingedAsync();
        Assert.NotNull(_table.ConnectedSince(_two));
    }

    private static MemberSet Members(params ulong[] ids) => ids.Aggregate(MemberSet.Empty, static (set, id) =>
        set.With(new ClusterMember(new NodeId(id), "", [$"http://m{id}:1"], [], IsLearner: false)));

    private static RaftMessage.Heartbeat Heartbeat(ulong from) => new(0, 0) { From = from, To = from == 1 ? 2UL : 1, Term = 1 };

    private static RecordedConnection Connect(Recorder connected, ClusterMember member)
    {
        connected.Ref.Tell(string.Join(' ', member.PeerUrls), ActorRefs.NoSender);
        return new RecordedConnection(ActorRefs.Nobody);
    }

    private Recorder Wire(string url)
    {
        lock (_wires)
        {
            return _wires.TryGetValue(url, out var wire) ? wire : _wires[url] = new Recorder(Sys);
        }
    }

    private void Receive(PeerMessage message, NodeId from, ulong cluster = 9, ulong to = 1) =>
        _peers.Tell(message with { Cluster = new ClusterId(cluster), From = from, To = new NodeId(to) });

    private async Task<PeerRefs> RefsAsync() => await _raft.NextAsync<PeerRefs>();

    /// <summary>Waits until the endpoint has processed all earlier messages.</summary>
    private async Task PingedAsync()
    {
        Receive(new PeerMessage.Ping(new MonotonicTime(77), ["http://m3:1"]), new NodeId(3));
        await Wire("http://m3:1").NextAsync<PeerMessage.Pong>(static pong => pong.SentAt.Nanoseconds == 77);
    }

    private async Task AdvanceAsync(TimeSpan span)
    {
        for (var left = span; left > TimeSpan.Zero; left -= TimeSpan.FromMilliseconds(50))
        {
            _clock.Advance(TimeSpan.FromMilliseconds(50));
            ((Akka.TestKit.TestScheduler)Sys.Scheduler).Advance(TimeSpan.FromMilliseconds(50));
            await _peers.Ask<ActorIdentity>(new Identify(0), Patience);        // or the actor would see a later time than its timer's
        }
    }

    private sealed class RecordedConnection(IActorRef wire) : IPeerConnection
    {
        public bool TrySend(PeerMessage message)
        {
            wire.Tell(message, ActorRefs.NoSender);
            return true;
        }

        public void Flush()
        {
        }

        public void Reset()
        {
        }

        public void Close()
        {
        }
    }
}
