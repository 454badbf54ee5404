using System.Threading.Channels;
using Akka.Actor;
using Akka.Dispatch;
using Akka.TestKit;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Watch;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Apply;

/// <summary>Tests which messages <see cref="StoreActor"/> sends for a batch, and their order.</summary>
public sealed class StoreActorBatchTests : PatientTestKit
{

    private const string Thread = """

        one-thread {
          executor = "Kv.Actors.Node.SingleThreadExecutorConfigurator, Kv.Actors"
          throughput = 30
        }
        """;

    private readonly ProposalTable _waiting = new(new NodeId(1), 0, 1000);
    private readonly NodeStatus _status = new(new NodeId(1), new ClusterId(2));
    private readonly FakeTimeProvider _clock = new();
    private readonly TestProbe _others;                        // raft, lessor and hub: one queue shows the order
    private StateMachine _machine = null!;
    private PublishedState _roots = null!;
    private volatile int _raised;                              // alarms
    private ulong _index;

    public StoreActorBatchTests()
        : base("""akka.scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit" """ + Thread) => _others = CreateTestProbe();

    [Fact]
    public async Task A_batch_is_applied_once_and_published_before_anyone_is_answered()
    {
        var store = Start();
        var puts = Enumerable.Range(0, 200).Select(i => Waiting<PutResponse>(_waiting, Put($"k{i}", "v"))).ToList();
        var seen = puts.Select(put => put.Answered.ContinueWith(
            _ => (_roots.Current.AppliedIndex, _status.AppliedIndex), TaskContinuationOptions.ExecuteSynchronously)).ToList();
        Tell(store, puts);
        for (var i = 0; i < puts.Count; i++)
        {
            var answer = await puts[i].Answered.WaitAsync(Patience);
            Assert.Equal(i + 2, answer.Value!.Header.Revision);
            Assert.Equal((1UL, 2UL), (answer.Value.Header.MemberId, answer.Value.Header.ClusterId));
            Assert.Equal((200UL, 200UL), await seen[i].WaitAsync(Patience));
        }

        Assert.Equal(201, _roots.Current.Kv.CurrentRevision);
        Assert.Equal(0, _waiting.Count);
    }

    /// <summary>
    /// Regression: a thousand transactions of a hundred bytes, each over all keys, kept the leader from sending heartbeats for half a minute.
    /// </summary>
    [Fact]
    public async Task A_long_batch_is_applied_in_turns_with_progress_reports_to_raft_and_nothing_overtakes_it()
    {
        var store = Start(applyTurn: TimeSpan.Zero);
        var puts = Enumerable.Range(0, 4).Select(i => Waiting<PutResponse>(_waiting, Put("a", $"{i}"))).ToList();
        var seen = puts.Select(put => put.Answered.ContinueWith(_ => _roots.Current.AppliedIndex, TaskContinuationOptions.ExecuteSynchronously)).ToList();
        store.Tell(new StoreCommand.LeaderChanged(IsLeader: true, Term: 1), _others.Ref);
        Tell(store, puts[..3]);
        store.Tell(new StoreCommand.LeaderChanged(IsLeader: false, Term: 2), _others.Ref);
        Tell(store, puts[3..]);

        Assert.Equal(5, (await puts[3].Answered.WaitAsync(Patience)).Value!.Header.Revision);
        for (var i = 0; i < puts.Count; i++)
        {
            Assert.InRange(await seen[i].WaitAsync(Patience), (ulong)i + 1, 4UL);
        }

        await Settled(store);
        Assert.Equal(
            ["Promote", "Applied 2", "1", "Applied 3", "2", "Applied 4", "3", "Demote", "Applied 5", "4"],
            Taken().Select(static told => told switch
            {
                RaftCommand.Applied applied => $"{applied.Root.AppliedIndex}",
                WatchHubCommand.Applied applied => $"Applied {applied.Root.CurrentRevision}",
                _ => told.GetType().Name,
            }));
        Assert.Equal("3", Value(_roots.Current, "a"));
    }

    [Fact]
    public async Task Raft_runs_on_the_shared_thread_before_the_next_part_is_applied()
    {
        const ulong Entries = 10;
        var store = Start(applyTurn: TimeSpan.Zero, dispatcher: "one-thread");
        var (seen, all) = (new List<(ulong Told, ulong Applied)>(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Action<RaftCommand.Applied> hear = applied =>
        {
            seen.Add((applied.Root.AppliedIndex, _roots.Current.AppliedIndex));
            if (seen.Count == (int)Entries)
            {
                all.SetResult();
            }
        };
        var raft = Sys.ActorOf(Props.Create(() => new Raft(hear)).WithDispatcher("one-thread"));
        await raft.Ask<ActorIdentity>(new Identify(null), Patience);       // messages wait elsewhere until it has started
        store.Tell(
            new StoreCommand.Apply(
                new LogSlice([.. Enumerable.Range(1, (int)Entries).Select(static i => Entry((ulong)i, Put("a", $"{i}"), id: 0, term: 1))]), 1), raft);
        await all.Task.WaitAsync(Patience);
        Assert.All(seen, static one => Assert.Equal(one.Told, one.Applied));
    }

    [Fact]
    public void The_lessor_learns_of_a_batch_before_the_hub_and_both_before_raft()
    {
        var store = Start();
        Tell(store, [Waiting<LeaseGrantResponse>(_waiting, Grant(7, 60)), Waiting<PutResponse>(_waiting, Put("a", "1", lease: 7))]);
        var lease = Assert.Single(_others.ExpectMsg<LessorCommand.Applied>().Changes);
        Assert.Equal(new LeaseId(7), lease.Lease);
        Assert.Single(_others.ExpectMsg<WatchHubCommand.Applied>().Changes);
        Assert.Equal(2UL, _others.ExpectMsg<RaftCommand.Applied>().Root.AppliedIndex);
    }

    /// <summary>
    /// Regression: keep-alives that waited for a new leader's first entry failed because the lessor was not promoted yet. A keep-alive that waited
    /// for a grant got "lease not found".
    /// </summary>
    [Fact]
    public async Task The_lessor_learns_of_a_batch_before_any_waiter()
    {
        var seen = new List<(string Told, ulong Published)>();
        Action<object> hear = told => seen.Add((told.GetType().Name, _roots.Current.AppliedIndex));
        var store = Start(lessor: Sys.ActorOf(Props.Create(() => new Listener(hear)).WithDispatcher(CallingThreadDispatcher.Id)));
        store.Tell(new StoreCommand.LeaderChanged(IsLeader: true, Term: 1), _others.Ref);
        Tell(store, term: 1, Grant(7, 60));
        await Settled(store);
        Assert.Equal([(nameof(LessorCommand.Applied), 0UL), (nameof(LessorCommand.Promote), 0UL)], seen);
        Assert.Equal(1UL, _roots.Current.AppliedIndex);
    }

    [Fact]
    public void The_lessor_is_promoted_once_the_leader_s_own_first_entry_is_applied()
    {
        var store = Start();
        store.Tell(new StoreCommand.LeaderChanged(IsLeader: true, Term: 3), _others.Ref);
        Tell(store, term: 2, Grant(7, 60));
        _others.ExpectMsg<LessorCommand.Applied>();
        _others.ExpectMsg<WatchHubCommand.Applied>();
        _others.ExpectMsg<RaftCommand.Applied>();
        store.Tell(new StoreCommand.Apply(new LogSlice(new Entry(3, ++_index, EntryType.Normal, default)), 3), _others.Ref);
        var promoted = _others.ExpectMsg<LessorCommand.Promote>();
        Assert.Equal((3L, 1), (promoted.Term, promoted.Leases.Count));
        _others.ExpectMsg<RaftCommand.Applied>();
        store.Tell(new StoreCommand.LeaderChanged(IsLeader: false, Term: 4), _others.Ref);
        Assert.Equal(4, _others.ExpectMsg<LessorCommand.Demote>().Term);
    }

    [Fact]
    public async Task A_request_of_another_member_is_decoded_from_its_bytes_and_has_no_local_caller()
    {
        var store = Start();
        Tell(store, term: 1, Put("a", "1"));
        Assert.Equal("1", Value(await _roots.WaitForAsync(1), "a"));
    }

    /// <summary>Request ids hold 16 bits of the member id, so they can collide in one of twenty thousand three-member clusters.</summary>
    [Fact]
    public async Task An_entry_with_the_id_of_a_waiting_request_is_applied_from_the_bytes_in_the_log()
    {
        var store = Start();
        var own = Waiting<PutResponse>(_waiting, Put("own", "1"));
        store.Tell(new StoreCommand.Apply(new LogSlice(Entry(++_index, Put("other", "2"), own.Id.Value, term: 1)), 1), _others.Ref);
        await _roots.WaitForAsync(1);
        Assert.Equal((null, "2"), (Value(_roots.Current, "own"), Value(_roots.Current, "other")));
        Tell(store, [own]);
        Assert.Equal(3, (await own.Answered.WaitAsync(Patience)).Value!.Header.Revision);
    }

    [Fact]
    public async Task A_physical_compaction_is_answered_after_the_last_step_and_steps_keep_their_pause()
    {
        var store = Start(stepRecords: 5, pause: TimeSpan.FromMilliseconds(10));
        Tell(store, term: 1, [.. Enumerable.Range(0, 40).Select(static i => Put("a", $"{i}"))]);
        var logical = Waiting<CompactionResponse>(_waiting, Compact(20));
        Tell(store, [logical]);
        Assert.Equal(KvError.None, (await logical.Answered.WaitAsync(Patience)).Error);
        var physical = Waiting<CompactionResponse>(_waiting, Compact(39, physical: true));
        Tell(store, [physical]);
        var steps = 0;
        while (!physical.Answered.IsCompleted && steps < 100)
        {
            await Settled(store);
            ((TestScheduler)Sys.Scheduler).Advance(TimeSpan.FromMilliseconds(10));
            await Settled(store);
            steps++;
        }

        Assert.Equal(KvError.None, (await physical.Answered.WaitAsync(Patience)).Error);
        Assert.InRange(steps, 2, 99);
        Assert.False(_machine.Store.IsCompacting);
        Assert.Equal(39, _roots.Current.Kv.FinishedCompactRevision);
    }

    /// <summary>A member that catches up applies writes and their compaction together. kube-apiserver ends a watch whose event lacks prev_kv.</summary>
    [Fact]
    public async Task Watchers_get_the_previous_values_of_changes_that_the_same_batch_compacts()
    {
        var store = Start();
        Tell(store, term: 1, Put("a", "1"), Put("a", "2"), Put("a", "3"), Compact(4), Put("a", "4"));
        await Settled(store);

        var batches = Taken().OfType<WatchHubCommand.Applied>();
        var previous = batches.SelectMany(static batch => batch.Changes.Select(change => batch.Root.Previous(change)?.ModRevision));
        Assert.Equal([null, 2, 3, 4], previous);
    }

    /// <summary>Regression: a member that caught up applied writes faster than it compacted them, and raised NOSPACE for the whole cluster.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Writes_do_not_outpace_the_compactions_between_them(bool isRecovery)
    {
        const int Keys = 10, Writes = 100, Rounds = 20;
        var store = Start(stepRecords: 1, pause: TimeSpan.FromHours(1));
        var puts = Enumerable.Range(0, Writes).Select(static i => Put($"k{i % Keys}", "v"));
        var requests = Enumerable.Range(1, Rounds).SelectMany(round => puts.Append(Compact(round * Writes)));
        var entries = new LogSlice([.. requests.Select(request => Entry(++_index, request, id: 0, term: 1))]);
        store.Tell(new StoreCommand.Apply(entries, 1) { IsRecovery = isRecovery }, _others.Ref);
        await _roots.WaitForAsync(_index).AsTask().WaitAsync(Patience);
        await Settled(store);

        Assert.InRange(_roots.Current.Kv.Stats.Records, Keys, Keys + Writes);
        var batches = Taken().OfType<WatchHubCommand.Applied>();
        var previous = batches.SelectMany(static batch => batch.Changes.Select(batch.Root.Previous));
        Assert.Equal((Rounds * Writes) - Keys, previous.Count(static version => version is not null));
    }

    [Fact]
    public async Task A_physical_compaction_is_answered_if_the_writes_of_its_batch_finish_it()
    {
        var store = Start(pause: TimeSpan.FromHours(1));
        Tell(store, term: 1, Put("a", "1"), Put("a", "2"));
        var physical = Waiting<CompactionResponse>(_waiting, Compact(3, physical: true));
        Tell(store, [physical, Waiting<PutResponse>(_waiting, Put("a", "3")), Waiting<PutResponse>(_waiting, Put("a", "4"))]);

        var answer = await physical.Answered.WaitAsync(Patience);
        Assert.Equal((KvError.None, 3), (answer.Error, _roots.Current.Kv.FinishedCompactRevision));
    }

    [Fact]
    public async Task A_compaction_without_a_pause_needs_no_time_to_pass()
    {
        var store = Start(stepRecords: 5);
        Tell(store, term: 1, [.. Enumerable.Range(0, 40).Select(static i => Put("a", $"{i}"))]);
        var physical = Waiting<CompactionResponse>(_waiting, Compact(39, physical: true));
        Tell(store, [physical]);
        Assert.Equal(KvError.None, (await physical.Answered.WaitAsync(Patience)).Error);
    }

    [Fact]
    public async Task A_compaction_that_is_refused_is_answered_at_once()
    {
        var store = Start(pause: TimeSpan.FromMilliseconds(10));
        var physical = Waiting<CompactionResponse>(_waiting, Compact(99, physical: true));
        Tell(store, [physical]);
        Assert.Equal(KvError.FutureRev, (await physical.Answered.WaitAsync(Patience)).Error);
    }

    /// <summary>
    /// Regression: a thousand consecutive compactions made a thousand threads read all keys, each holding its own state in memory. A restart repeated
    /// this.
    /// </summary>
    [Fact]
    public async Task Consecutive_compactions_are_hashed_one_at_a_time_and_only_the_latest_waiting_one_is_kept()
    {
        var executor = new HeldHashes();
        var store = Start(executor: executor);
        store.Tell(new StoreCommand.Recovered(Committed: 11), _others.Ref);
        Tell(store, term: 1, [.. Enumerable.Range(0, 10).Select(static i => Put("a", $"{i}")), Compact(2)]);
        Tell(store, term: 1, Compact(3), Compact(4));
        Tell(store, term: 1, Compact(5));
        await Settled(store);
        Assert.Equal(1, executor.Waiting);

        await executor.ComputeNextAsync();
        await executor.ComputeNextAsync();
        await UntilAsync(() => _roots.CompactionHashes.All.Length == 2);
        await Settled(store);
        Assert.Equal(0, executor.Waiting);
        Assert.Equal([3L, 5L], _roots.CompactionHashes.All.ToArray().Select(static hash => hash.HashRevision));
    }

    [Fact]
    public async Task Running_out_of_space_proposes_one_alarm_however_many_puts_hit_it()
    {
        var store = Start(quota: new StateMachine(new NodeId(1), 0).Store.Stats.SizeBytes + 115_000);
        var big = new string('x', 60_000);
        Tell(store, term: 1, Put("a", big));
        var crossing = Enumerable.Range(0, 3).Select(_ => Waiting<PutResponse>(_waiting, Put("b", big))).ToList();
        Tell(store, crossing);
        Assert.All(
            await Task.WhenAll(crossing.Select(static put => put.Answered)).WaitAsync(Patience), static answer => Assert.Equal(KvError.None, answer.Error));
        await Settled(store);
        Assert.Equal(1, _raised);
        Tell(store, term: 1, Alarm(AlarmRequest.Types.AlarmAction.Activate, AlarmType.Nospace));
        Tell(store, [Waiting<PutResponse>(_waiting, Put("c", big))]);
        await Settled(store);
        Assert.Equal(1, _raised);
        Assert.True(_roots.Current.Alarms.HasNoSpace);
    }

    /// <summary>Raft sends no heartbeats yet. Applying in turns made a restart with a long log take 50 % longer.</summary>
    [Fact]
    public async Task Entries_applied_during_log_replay_are_not_divided_into_turns()
    {
        var store = Start(applyTurn: TimeSpan.Zero);
        store.Tell(
            new StoreCommand.Apply(
                new LogSlice([.. Enumerable.Range(0, 10).Select(_ => Entry(++_index, Put("a", "1"), id: 0, term: 1))]), 1)
            { IsRecovery = true }, _others.Ref);
        await Settled(store);
        Assert.Equal(10, Assert.Single(Taken().OfType<WatchHubCommand.Applied>()).Changes.Count);
    }

    /// <summary>Regression: a salvage left out the intact writes that were replayed in one batch with a write that needs a lost value.</summary>
    [Fact]
    public async Task A_salvage_publishes_each_write_of_a_replayed_batch()
    {
        var store = Start(publishesEachWrite: true);
        var entries = new LogSlice([.. Enumerable.Range(0, 3).Select(_ => Entry(++_index, Put("a", "1"), id: 0, term: 1))]);
        store.Tell(new StoreCommand.Apply(entries, 1) { IsRecovery = true }, _others.Ref);
        await _roots.WaitForAsync(_index).AsTask().WaitAsync(Patience);
        await Settled(store);
        Assert.Equal([1, 1, 1], Taken().OfType<WatchHubCommand.Applied>().Select(static applied => applied.Changes.Count));
    }

    /// <summary>Regression: after an operator freed space and disarmed the alarm, the next member to restart raised it again.</summary>
    [Fact]
    public async Task Replayed_writes_raise_no_alarm_and_are_reported_once_the_log_is_read()
    {
        var store = Start(quota: new StateMachine(new NodeId(1), 0).Store.Stats.SizeBytes + 115_000);
        var big = new string('x', 60_000);
        LogSlice Next(int puts) => new([.. Enumerable.Range(0, puts).Select(_ => Entry(++_index, Put("a", big), id: 0, term: 1))]);
        store.Tell(new StoreCommand.Apply(Next(3), 1) { IsRecovery = true }, _others.Ref);
        await Settled(store);
        Assert.Empty(Taken().OfType<RaftCommand>());
        store.Tell(new StoreCommand.Recovered(Committed: 5), _others.Ref);
        store.Tell(new StoreCommand.Apply(Next(2), 1), _others.Ref);
        await Settled(store);
        var told = Taken();
        Assert.Equal([3UL, 5UL], told.OfType<RaftCommand.Applied>().Select(static applied => applied.Root.AppliedIndex));
        Assert.Equal(0, _raised);
        store.Tell(new StoreCommand.Apply(Next(1), 1), _others.Ref);
        await Settled(store);
        Assert.Equal(1, _raised);
    }

    [Fact]
    public async Task A_store_that_stops_fails_its_waiters()
    {
        var store = Start(stepRecords: 1, pause: TimeSpan.FromHours(1));
        Tell(store, term: 1, [.. Enumerable.Range(0, 10).Select(static i => Put("a", $"{i}"))]);
        var physical = Waiting<CompactionResponse>(_waiting, Compact(9, physical: true));
        Tell(store, [physical]);
        await Settled(store);
        Sys.Stop(store);
        Assert.Equal(KvError.Stopped, (await physical.Answered.WaitAsync(Patience)).Error);
    }

    private IActorRef Start(
        int stepRecords = 1000, TimeSpan pause = default, long quota = 0, TimeSpan? applyTurn = null,
        string dispatcher = Dispatchers.DefaultDispatcherId, BackgroundExecutor? executor = null,
        IActorRef? lessor = null, bool publishesEachWrite = false)
    {
        _machine = new StateMachine(new NodeId(1), quota);
        _roots = new PublishedState(_machine.Root);
        var member = new MemberState(
            _status, _roots, _waiting, new PeerConnectivity(), new ReceivedSnapshots(new SimDisk(1), "/snap"));
        var shared = new SharedServices(_clock, executor ?? BackgroundExecutor.Threads, new NodeMetrics(new MetricsRegistry()));
        var limits = new StoreLimits(stepRecords, pause, TimeSpan.MaxValue, applyTurn ?? TimeSpan.FromMilliseconds(5))
        {
            PublishesEachWrite = publishesEachWrite,
        };
        var setup = new StoreActorSetup(member, shared, limits)
        {
            Machine = _machine,
            Lessor = lessor ?? _others.Ref,
            WatchHub = _others.Ref,
            RaiseNoSpace = () => _raised++,
        };
        return Sys.ActorOf(Props.Create(() => new StoreActor(setup)).WithDispatcher(dispatcher));
    }

    private void Tell(IActorRef store, ulong term, params Protos.Internal.InternalRaftRequest[] requests) =>
        store.Tell(new StoreCommand.Apply(new LogSlice([.. requests.Select(request => Entry(++_index, request, id: 0, term))]), term), _others.Ref);

    private void Tell(IActorRef store, IEnumerable<Proposal> proposals) =>
        store.Tell(
            new StoreCommand.Apply(new LogSlice([.. proposals.Select(proposal => new Entry(1, ++_index, EntryType.Normal, proposal.Bytes))]), 1), _others.Ref);

    /// <summary>Returns once all earlier messages have been handled.</summary>
    private static Task<ActorIdentity> Settled(IActorRef store) => store.Ask<ActorIdentity>(new Identify(null), Patience);

    private List<object> Taken()
    {
        var taken = new List<object>();
        while (_others.HasMessages)
        {
            taken.Add(_others.ReceiveOne(TimeSpan.Zero));
        }

        return taken;
    }

    private sealed class Listener : ReceiveActor
    {
        public Listener(Action<object> hear) => ReceiveAny(hear);
    }

    /// <summary>Computes a compaction's hash when the test says so.</summary>
    private sealed class HeldHashes : BackgroundExecutor
    {
        private readonly Channel<Action> _held = Channel.CreateUnbounded<Action>();

        public int Waiting => _held.Reader.Count;

        public override Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel)
        {
            var done = new TaskCompletionSource<T>();
            _held.Writer.TryWrite(() => done.SetResult(work()));
            return done.Task;
        }

        public async Task ComputeNextAsync()
        {
            using var patience = new CancellationTokenSource(Patience);
            (await _held.Reader.ReadAsync(patience.Token))();
        }
    }

    private sealed class Raft : ReceiveActor
    {
        public Raft(Action<RaftCommand.Applied> hear) => Receive(hear);
    }
}
