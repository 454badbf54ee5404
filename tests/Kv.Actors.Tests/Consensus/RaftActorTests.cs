using Akka.Actor;
using Akka.TestKit;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Tests.Raft;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Replication;

/// <summary>Tests the actor around the core: durability before messages, waiting callers, and their answers.</summary>
public sealed partial class RaftActorTests : PatientTestKit
{
    private const ulong Self = 1;
    private static readonly TimeSpan _tick = TimeSpan.FromMilliseconds(100);

    private readonly ProposalTable _waiting = new(new NodeId(Self), 0, 1000);
    private readonly NodeStatus _status = new(new NodeId(Self), new ClusterId(9));
    private readonly PublishedState _published = new(new StateMachine(new NodeId(Self), 0).Root);
    private readonly PeerConnectivity _connected = new();
    private readonly FakeTimeProvider _clock = new();
    private readonly GatedJournal.Gate _journal;
    private readonly Recorder _store;
    private readonly Recorder _peers;
    private readonly Recorder _two;
    private Recorder _node = null!;
    private IActorRef _raft = null!;

    public RaftActorTests()
        : this(Guid.NewGuid().ToString("n"))
    {
    }

    private RaftActorTests(string gate)
        : base(GatedJournal.Hocon(gate))
    {
        _journal = GatedJournal.Of(gate);
        (_store, _peers, _two) = (new Recorder(Sys), new Recorder(Sys), new Recorder(Sys));
    }

    [Fact]
    public async Task A_lone_voter_leads_at_once_and_hands_over_only_what_is_durable()
    {
        await StartAsync(voters: 1);
        await LeadAloneAsync();
        _journal.Hold();
        var put = Propose(Put("a", "1"));
        await _journal.Asked.WaitAsync(Patience);
        await SettledAsync();
        Assert.Empty(await _store.TakeAsync());
        _journal.Release();
        Assert.Equal(put.Bytes, (await _store.NextAsync<StoreCommand.Apply>()).Entries[0].Data.ToArray());
    }

    [Fact]
    public async Task Proposals_that_arrive_during_a_write_are_written_together()
    {
        await StartAsync(voters: 1);
        await LeadAloneAsync();
        _journal.Hold();
        Propose(Put("first", "1"));
        await _journal.Asked.WaitAsync(Patience);
        for (var i = 0; i < 100; i++)
        {
            Propose(Put($"k{i}", "1"));
        }

        await SettledAsync();
        var before = _journal.Writes.Count;
        _journal.Release();
        Assert.Single((await _store.NextAsync<StoreCommand.Apply>()).Entries);
        Assert.Equal(100, (await _store.NextAsync<StoreCommand.Apply>()).Entries.Count);
        Assert.Equal(before + 2, _journal.Writes.Count);
    }

    [Fact]
    public async Task A_failed_write_stops_the_actor_and_no_caller_is_told_of_success()
    {
        await StartAsync(voters: 1);
        await LeadAloneAsync();
        _journal.Hold();
        Watch(_raft);
        var put = Propose(Put("a", "1"));
        await _journal.Asked.WaitAsync(Patience);
        _journal.Fail();
        ExpectTerminated(_raft);
        Assert.Equal(KvError.Stopped, (await put.Answered.WaitAsync(Patience)).Error);
        Assert.Empty(await _store.TakeAsync());
    }

    [Fact]
    public async Task Without_a_leader_a_bounded_number_of_writes_wait_and_go_to_the_next_leader_in_one_message()
    {
        await StartAsync(voters: 3, maxWaiting: 10);
        var puts = Enumerable.Range(0, 11).Select(i => Propose(Put($"k{i}", "1"))).ToList();
        Assert.Equal(KvError.RequestTooManyRequests, (await puts[10].Answered.WaitAsync(Patience)).Error);
        await FollowTwoAsync();
        var forwarded = await _two.NextAsync<RaftMessage.Propose>();
        Assert.Equal(10, forwarded.Entries.Count);
        Assert.All(puts.Take(10), static put => Assert.False(put.Answered.IsCompleted));
    }

    [Fact]
    public async Task A_write_that_waits_for_a_leader_until_its_deadline_times_out()
    {
        await StartAsync(voters: 3);
        var put = Propose(Put("a", "1"));
        await SettledAsync();
        await AdvanceAsync(TimeSpan.FromSeconds(8));
        Assert.Equal(KvError.DeadlineExceeded, (await put.Answered.WaitAsync(Patience)).Error);
    }

    [Fact]
    public async Task A_forwarded_write_is_never_sent_twice_and_blames_the_leader_that_was_lost()
    {
        await StartAsync(voters: 3);
        _connected.Follow([new NodeId(2), new NodeId(3)]);
        await FollowTwoAsync();
        var put = Propose(Put("a", "1"));
        await _two.NextAsync<RaftMessage.Propose>();
        await AdvanceAsync(TimeSpan.FromSeconds(0.5));
        Receive(new RaftMessage.Heartbeat(0, 0) { From = 3, To = Self, Term = 3 });
        await SettledAsync();
        Assert.Equal(3UL, _status.Raft.Leader);
        await AdvanceAsync(TimeSpan.FromSeconds(8), heartbeatsFrom: 3, term: 3);
        Assert.Equal(KvError.TimeoutDueToLeaderFail, (await put.Answered.WaitAsync(Patience)).Error);
        Assert.Empty((await _two.TakeAsync()).OfType<RaftMessage.Propose>());
    }

    /// <summary>Regression: a put sent to a follower just after its leader died waited for its time-out, although no leader could accept it any more.</summary>
    [Fact]
    public async Task A_forwarded_write_that_was_lost_with_its_leader_goes_to_the_next_once_a_later_term_has_begun_without_it()
    {
        await StartAsync(voters: 3);
        await FollowTwoAsync();
        var put = Propose(Put("a", "1"));
        Assert.Equal(2UL, (await _two.NextAsync<RaftMessage.Propose>()).Term);
        BeginTermThree();
        await SettledAsync();
        Assert.Empty((await _two.TakeAsync()).OfType<RaftMessage.Propose>());      // its entry may still be among those to be applied
        Applied(4, term: 3);
        var again = await _two.NextAsync<RaftMessage.Propose>();
        Assert.Equal(3UL, again.Term);
        Assert.Equal(put.Bytes, Assert.Single(again.Entries).Data.ToArray());
        Applied(5, term: 3);
        await SettledAsync();
        Assert.Empty((await _two.TakeAsync()).OfType<RaftMessage.Propose>());
    }

    [Fact]
    public async Task A_forwarded_write_whose_effect_may_have_come_in_a_snapshot_is_never_sent_again()
    {
        await StartAsync(voters: 3);
        await FollowTwoAsync();
        Propose(Put("a", "1"));
        await _two.NextAsync<RaftMessage.Propose>();
        Arrive(10);
        await _store.NextAsync<StoreCommand.Install>();
        BeginTermThree(after: (2, 10));
        Applied(11, term: 3);
        await SettledAsync();
        Assert.Empty((await _two.TakeAsync()).OfType<RaftMessage.Propose>());
    }

    [Fact]
    public async Task Reads_beyond_the_limit_of_rounds_share_the_next_are_retried_and_fail_when_their_leader_is_lost()
    {
        await StartAsync(voters: 3, maxReadRounds: 1);
        await FollowTwoAsync();
        var first = Read();
        var asked = await _two.NextAsync<RaftMessage.ReadIndex>();
        var others = Enumerable.Range(0, 50).Select(_ => Read()).ToList();
        await SettledAsync();
        await AdvanceAsync(TimeSpan.FromSeconds(0.6), heartbeatsFrom: 2, term: 2);
        Assert.Equal(asked.Context, (await _two.NextAsync<RaftMessage.ReadIndex>()).Context);
        Receive(new RaftMessage.ReadIndexReply(0, asked.Context) { From = 2, To = Self, Term = 2 });
        Assert.Equal((0UL, KvError.None), await AnswerOf(first));
        Assert.Equal(asked.Context + 1, (await _two.NextAsync<RaftMessage.ReadIndex>()).Context);
        Receive(new RaftMessage.Heartbeat(0, 0) { From = 3, To = Self, Term = 3 });
        foreach (var other in others)
        {
            Assert.Equal(KvError.LeaderChanged, (await AnswerOf(other)).Error);
        }
    }

    [Fact]
    public async Task Votes_and_acknowledgements_are_sent_once_durable_and_heartbeats_are_answered_earlier()
    {
        await StartAsync(voters: 3);
        await FollowTwoAsync();
        await SettledAsync();
        await _two.TakeAsync();
        _journal.Hold();
        Receive(new RaftMessage.Append(3, 1, new LogSlice(new Entry(2, 4, EntryType.Normal, default)), 3) { From = 2, To = Self, Term = 2 });
        await _journal.Asked.WaitAsync(Patience);
        Receive(new RaftMessage.Heartbeat(3, 7) { From = 2, To = Self, Term = 2 });
        Assert.Equal(7UL, (await _two.NextAsync<RaftMessage.HeartbeatReply>()).ReadPosition);
        Assert.Empty((await _two.TakeAsync()).OfType<RaftMessage.AppendAccepted>());
        _journal.Release();
        Assert.Equal(4UL, (await _two.NextAsync<RaftMessage.AppendAccepted>()).Index);
    }

    [Fact]
    public async Task A_leader_whose_disk_does_not_answer_for_an_election_timeout_steps_down_at_once_and_tells_the_store()
    {
        await StartAsync(voters: 3);
        await LeadAsync();

        // The leader's first entry must be durable, because its write may already have lasted a tick.
        await CommitFirstEntryAsync();
        await SettledAsync();
        await _two.TakeAsync();
        _journal.Hold();
        var put = Propose(Put("a", "1"));
        await _journal.Asked.WaitAsync(Patience);
        // Both followers keep answering; only the leader's own disk is stuck.
        var beats = 0;
        for (var i = 0; i < 9; i++)
        {
            await AdvanceAsync(_tick);
            beats += await AcknowledgeAsync();
        }

        await SettledAsync();
        Assert.True(_status.Raft.IsLeader);
        Assert.True(beats >= 8, $"{beats} heartbeats while the disk was stuck");
        await AdvanceAsync(_tick * 3);
        Assert.False((await _store.NextAsync<StoreCommand.LeaderChanged>()).IsLeader);
        Assert.False(_status.Raft.IsLeader);
        _journal.Release();
        await SettledAsync();
        Assert.False(put.Answered.IsCompleted);
    }

    [Fact]
    public async Task An_internal_proposal_of_a_leader_is_refused_in_another_term_and_never_forwarded()
    {
        await StartAsync(voters: 3);
        await FollowTwoAsync();
        await SettledAsync();
        await _two.TakeAsync();
        var revoke = Propose<LeaseRevokeResponse>(new() { LeaseRevoke = new LeaseRevokeRequest { ID = 7 } }, term: 1);
        Assert.Equal(KvError.NotLeader, (await revoke.Answered.WaitAsync(Patience)).Error);
        await SettledAsync();
        Assert.Empty((await _two.TakeAsync()).OfType<RaftMessage.Propose>());
    }

    /// <summary>
    /// Regression (simulation, seed 843): a revocation waited through a failed leadership transfer. In the next term it ended a lease that had been
    /// renewed meanwhile.
    /// </summary>
    [Fact]
    public async Task A_proposal_made_during_a_leadership_transfer_is_refused_in_the_next_term()
    {
        await StartAsync(voters: 3);
        await LeadAsync();
        var term = _status.Raft.Term;
        _raft.Tell(new RaftCommand.TransferLeader(2, new TaskCompletionSource<KvError>()));
        var revoke = Propose<LeaseRevokeResponse>(new() { LeaseRevoke = new LeaseRevokeRequest { ID = 7 } }, term);
        await SettledAsync();
        Assert.False(revoke.Answered.IsCompleted);
        Receive(new RaftMessage.Heartbeat(0, 0) { From = 2, To = Self, Term = term + 1 });
        Assert.Equal(KvError.NotLeader, (await revoke.Answered.WaitAsync(Patience)).Error);
        await SettledAsync();
        Assert.Empty((await _two.TakeAsync()).OfType<RaftMessage.Propose>());
    }

    /// <summary>Regression: the end of the first snapshot released the data of the second, and the actor crashed.</summary>
    [Fact]
    public async Task A_snapshot_that_comes_while_the_one_before_is_being_written_is_installed_after_it()
    {
        await StartAsync(voters: 3);
        await FollowTwoAsync();

        // The answer follows the write of the new term. During that write, the second snapshot would replace the first.
        Receive(new RaftMessage.Append(3, 1, default, 3) { From = 2, To = Self, Term = 2 });
        await _two.NextAsync<RaftMessage.AppendAccepted>();
        _journal.Hold();
        var (ten, twenty) = (Arrive(10), Arrive(20));
        await _journal.Asked.WaitAsync(Patience);
        await SettledAsync();
        _journal.Release();
        var (first, second) = (await _store.NextAsync<StoreCommand.Install>(), await _store.NextAsync<StoreCommand.Install>());
        Assert.Equal((10UL, 20UL), (first.Meta.Index, second.Meta.Index));
        Assert.Same(ten, first.Loader);
        Assert.Same(twenty, second.Loader);
    }

    [Fact]
    public async Task A_removed_member_tells_its_node()
    {
        await StartAsync(voters: 3);
        await FollowTwoAsync();
        var remove = RaftWire.Encode(new ConfChange(ConfChangeType.RemoveNode, Self));
        Receive(new RaftMessage.Append(3, 1, new LogSlice(new Entry(2, 4, EntryType.ConfChange, remove)), 4) { From = 2, To = Self, Term = 2 });
        await _node.NextAsync<NodeSupervisorCommand.SelfRemoved>();
        Assert.True((await _peers.NextAsync<MemberSet>(static set => set.Count == 2)).WasRemoved(new NodeId(Self)));
    }

    [Fact]
    public async Task An_impossible_message_from_a_member_stops_nothing_and_other_members_are_still_heard()
    {
        await StartAsync(voters: 3);
        await LeadAsync();
        Receive(new RaftMessage.AppendAccepted(332) { From = 3, To = Self, Term = _status.Raft.Term });
        await SettledAsync();
        Assert.True(_status.Raft.IsLeader);
        var put = Propose(Put("a", "1"));
        var applied = _store.NextAsync<StoreCommand.Apply>(static apply => apply.Entries[^1].Type == EntryType.Normal);
        while (!applied.IsCompleted)
        {
            await SettledAsync();
            await AcknowledgeAsync();
        }

        Assert.Equal(put.Bytes, (await applied).Entries[^1].Data.ToArray());
    }

    [Fact]
    public async Task A_member_in_doubt_does_not_vote_before_the_others_have_reported_its_progress()
    {
        await StartAsync(voters: 3, doubt: "it was copied");
        Receive(new RaftMessage.VoteRequest(false, 3, 1, Transfer: true, 0, 0) { From = 2, To = Self, Term = 5 });
        await SettledAsync();
        Assert.DoesNotContain(await _two.TakeAsync(), static told => told is RaftMessage.VoteReply);
        ReceiveHandshake(2, term: 5);
        ReceiveHandshake(3, term: 4);
        Receive(new RaftMessage.VoteRequest(false, 3, 1, Transfer: true, 0, 0) { From = 2, To = Self, Term = 5 });
        Assert.False((await _two.NextAsync<RaftMessage.VoteReply>()).Granted);
        Receive(new RaftMessage.VoteRequest(false, 3, 1, Transfer: true, 0, 0) { From = 2, To = Self, Term = 6 });
        Assert.True((await _two.NextAsync<RaftMessage.VoteReply>()).Granted);
    }

    [Fact]
    public async Task A_lone_member_whose_directory_was_copied_leads_at_once()
    {
        await StartAsync(voters: 1, doubt: "it was copied");
        await LeadAloneAsync();
    }

    [Fact]
    public async Task At_a_start_the_store_applies_during_log_replay_and_reports_at_its_end()
    {
        await StartAsync(voters: 1);
        await LeadAloneAsync();
        for (var i = 0; i < 40; i++)
        {
            Propose(Put($"k{i}", "1"));
            await _store.NextAsync<StoreCommand.Apply>();
        }

        Watch(_raft);
        Sys.Stop(_raft);
        ExpectTerminated(_raft);
        var early = await StartAsync(voters: 1);
        Assert.True(early.IsRecovery);
        Assert.Equal(1UL, early.Entries.FirstIndex);
        var next = early.Entries.LastIndex + 1;
        var isReported = false;
        while (next <= 42)
        {
            var command = await _store.NextAsync<StoreCommand>(static command => command is StoreCommand.Apply or StoreCommand.Recovered);
            if (command is not StoreCommand.Apply batch)
            {
                isReported = true;
                continue;
            }

            Assert.Equal((next, !isReported), (batch.Entries.FirstIndex, batch.IsRecovery));
            next = batch.Entries.LastIndex + 1;
        }

        Assert.True(isReported);
        Assert.InRange(early.Entries.LastIndex, 10UL, 41UL);
    }

    /// <summary>Regression: the leader waited forever for the end of a snapshot that it had not sent.</summary>
    [Fact]
    public async Task A_member_that_restarts_without_its_log_gets_a_snapshot_once_it_has_answered_the_handshake()
    {
        await StartAsync(voters: 3);
        await LeadAsync();
        for (var i = 0; i < 250; i++)
        {
            Propose(Put($"k{i}", "1"));
        }

        while (_status.CommitIndex < 254)
        {
            await SettledAsync();
            await AcknowledgeAsync();
        }

        Applied(254, _status.Raft.Term);
        Receive(new RaftMessage.AppendAccepted(254) { From = 3, To = Self, Term = _status.Raft.Term });
        Restart(answers: 0);
        Propose(Put("a", "1"));
        await SettledAsync();
        Assert.DoesNotContain(await _peers.TakeAsync(), static told => told is RaftMessage.InstallSnapshot);
        Restart(answers: 7);
        await AdvanceAsync(_tick);
        Receive(new RaftMessage.HeartbeatReply(0) { From = 3, To = Self, Term = _status.Raft.Term, Incarnation = 9 });
        Assert.Equal(254UL, (await _peers.NextAsync<RaftMessage.InstallSnapshot>()).Meta.Index);

        void Restart(ulong answers) =>
            Receive(new RaftMessage.Handshake(answers, 0, 0, 0, InDoubt: false, [], 0, TermHistory.Empty) { From = 3, To = Self, Term = 1, Incarnation = 9 });
    }

    /// <summary>Elects member two again, and commits its first entry.</summary>
    private void BeginTermThree((ulong Term, ulong Index)? after = null)
    {
        var (term, index) = after ?? (1, 3);
        var start = new Entry(3, index + 1, EntryType.TermStart, TermHistory.ToData(9));
        Receive(new RaftMessage.Append(index, term, new LogSlice(start), index + 1) { From = 2, To = Self, Term = 3 });
    }

    private void Applied(ulong index, ulong term) => _raft.Tell(
        new RaftCommand.Applied(
            new StateMachine(new NodeId(Self), 0).Root with { AppliedIndex = index, AppliedTerm = term, ConfState = new ConfState([1, 2, 3]) }), _store.Ref);

    private void ReceiveHandshake(ulong from, ulong term) =>
        Receive(new RaftMessage.Handshake(7, 3, 1, 3, InDoubt: false, [], 0, TermHistory.Empty) { From = from, To = Self, Term = term });

    /// <returns>Returns the first batch that the store was told to apply.</returns>
    private async Task<StoreCommand.Apply> StartAsync(int voters, int maxWaiting = 100, string? doubt = null, int maxReadRounds = 32)
    {
        var members = Enumerable.Range(1, voters).Select(static id =>
            new ClusterMember(new NodeId((ulong)id), $"m{id}", [$"http://127.0.0.1:{id}"], [], IsLearner: false));
        var member = new MemberState(_status, _published, _waiting, _connected, new ReceivedSnapshots(new SimDisk(1), "/snap"));
        var limits = new RaftLimits
        {
            TickInterval = _tick,
            RequestTimeout = TimeSpan.FromSeconds(7),
            CatchUpEntries = 100,
            CatchUpBytes = 64 << 20,
            MaxWaitingForLeader = maxWaiting,
            SnapshotLogRetentionBytes = 1 << 20,
            MaxReadRounds = maxReadRounds,
        };
        var setup = new RaftActorSetup(member, new SharedServices(_clock, BackgroundExecutor.Threads, new NodeMetrics(new MetricsRegistry())), limits)
        {
            Config = new RaftConfig { Id = Self },
            Random = new Prng(7),
            Store = _store.Ref,
            Peers = _peers.Ref,
            Bootstrap = [.. members.Select(static member => (member.Id.Value, (ReadOnlyMemory<byte>)member.ToJson()))],
            Incarnations = IncarnationRecord.First(new Incarnation(7)) with { Doubt = doubt },
        };
        _node = new Recorder(Sys, Props.Create(() => new RaftActor(setup)));
        _raft = _node.Child;
        await _peers.NextAsync<MemberSet>(set => set.Count == voters);
        _raft.Tell(new PeerRefs(new Dictionary<ulong, IActorRef> { [2] = _two.Ref, [3] = new Recorder(Sys).Ref }));
        for (var other = 2UL; other <= (ulong)voters && doubt is null; other++)
        {
            ReceiveHandshake(other, term: 1);
        }

        var first = await _store.NextAsync<StoreCommand.Apply>();
        Applied((ulong)voters, term: 1);
        return first;
    }

    /// <summary>Stores a snapshot from member two.</summary>
    private IncrementalSnapshotLoader Arrive(ulong index)
    {
        var stage = new IncrementalSnapshotLoader();
        var message = new RaftMessage.InstallSnapshot(new SnapshotMeta(index, 2, new ConfState([1, 2, 3]))) { From = 2, To = Self, Term = 2 };
        _raft.Tell(new RaftCommand.SnapshotArrived(message, MemberSet.Empty, stage));
        return stage;
    }

    private async Task LeadAloneAsync()
    {
        await _store.NextAsync<StoreCommand.LeaderChanged>(static change => change.IsLeader);
        await _store.NextAsync<StoreCommand.Apply>();
        await SettledAsync();
    }

    /// <summary>Makes the member leader by the vote of member two, which also acknowledges its first entry.</summary>
    private async Task LeadAsync()
    {
        while (!_status.Raft.IsLeader)
        {
            await AdvanceAsync(_tick);
            foreach (var vote in (await _two.TakeAsync()).OfType<RaftMessage.VoteRequest>())
            {
                Receive(new RaftMessage.VoteReply(vote.Pre, true, 3, 1) { From = 2, To = Self, Term = vote.Term });
            }
        }

        await SettledAsync();
        await AcknowledgeAsync();
        await _store.NextAsync<StoreCommand.LeaderChanged>(static change => change.IsLeader);
    }

    /// <summary>Acknowledges until the leader's first entry is committed, which also needs its own write.</summary>
    private Task CommitFirstEntryAsync() => Eventually.HoldsAsync(async () =>
    {
        await SettledAsync();
        await AcknowledgeAsync();
        return _status.CommitIndex >= 4;
    });

    private async Task<int> AcknowledgeAsync()
    {
        var beats = 0;
        foreach (var message in await _two.TakeAsync())
        {
            if (message is RaftMessage.Append append)
            {
                Receive(new RaftMessage.AppendAccepted(append.PrevIndex + (ulong)append.Entries.Count) { From = 2, To = Self, Term = append.Term });
            }

            beats += message is RaftMessage.Heartbeat ? 1 : 0;
        }

        foreach (var from in (ulong[])[2, 3])
        {
            Receive(new RaftMessage.HeartbeatReply(0) { From = from, To = Self, Term = _status.Raft.Term });
        }

        return beats;
    }

    private async Task FollowTwoAsync()
    {
        Receive(new RaftMessage.Heartbeat(0, 0) { From = 2, To = Self, Term = 2 });
        await UntilAsync(() => _status.Raft.Leader == 2);
    }

    private Proposal<PutResponse> Propose(Kv.Actors.Protos.Internal.InternalRaftRequest request) => Propose<PutResponse>(request, term: 0);

    private Proposal<TResponse> Propose<TResponse>(Kv.Actors.Protos.Internal.InternalRaftRequest request, ulong term)
        where TResponse : class, Google.Protobuf.IMessage
    {
        request.Header = new() { Id = _waiting.NextId().Value };
        var proposal = new Proposal<TResponse>(request, MonotonicTime.Now(_clock)) { RequiredTerm = term };
        Assert.True(_waiting.TryAdd(proposal));
        _raft.Tell(proposal);
        return proposal;
    }

    private TaskCompletionSource<ReadIndexAnswer> Read()
    {
        var waiter = new TaskCompletionSource<ReadIndexAnswer>(TaskCreationOptions.RunContinuationsAsynchronously);
        _raft.Tell(new RaftCommand.ReadIndex(waiter));
        return waiter;
    }

    private static async Task<(ulong Index, KvError Error)> AnswerOf(TaskCompletionSource<ReadIndexAnswer> read)
    {
        var answer = await read.Task.WaitAsync(Patience);
        return (answer.Index, answer.Error);
    }

    private void Receive(RaftMessage message) => _raft.Tell(new RaftCommand.Receive(message));

    /// <summary>Advances time tick by tick.</summary>
    private async Task AdvanceAsync(TimeSpan span, ulong heartbeatsFrom = 0, ulong term = 0)
    {
        for (var left = span; left > TimeSpan.Zero; left -= _tick)
        {
            if (heartbeatsFrom != 0)
            {
                Receive(new RaftMessage.Heartbeat(0, 0) { From = heartbeatsFrom, To = Self, Term = term });
            }

            _clock.Advance(_tick);
            ((TestScheduler)Sys.Scheduler).Advance(_tick);
            await SettledAsync();
        }
    }

    /// <summary>Waits until the actor has processed everything that was told before.</summary>
    private async Task SettledAsync()
    {
        for (var round = 0; round < 2; round++)                // the second covers the messages that the actor has sent to itself
        {
            var answer = new TaskCompletionSource<MemberProgress?>(TaskCreationOptions.RunContinuationsAsynchronously);
            _raft.Tell(new RaftCommand.AskProgress(99, answer));
            await answer.Task.WaitAsync(Patience);
        }
    }
}
