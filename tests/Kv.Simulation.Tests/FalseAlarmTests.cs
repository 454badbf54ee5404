using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Simulation.Checkers;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;
using Kv.Testing.History;
using Xunit;

namespace Kv.Simulation;

/// <summary>Sets up situations that few seeds reach, and in which the simulation must not blame correct members.</summary>
public sealed class FalseAlarmTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    [Fact]
    public void A_write_that_has_timed_out_may_be_applied_while_the_watchers_catch_up()
    {
        long[] members = [5, 5];
        long[] watchers = [4];
        var isSettled = SimRun.WhenSettled(() => members[0] == members[1], () => members[0], watchers);

        members[1] = 6;
        watchers[0] = 5;
        Assert.False(isSettled());
        members[0] = 6;
        Assert.False(isSettled());
        watchers[0] = 6;
        Assert.True(isSettled());
    }

    [Fact]
    public void A_history_with_many_unanswered_and_unobserved_writes_is_decided()
    {
        const int Applied = 10, Steps = 2000;
        var recorder = new HistoryRecorder(TimeProvider.System);
        var changes = new WatchLog("members", "\0", "\0");
        changes.Open("members", 2);
        for (var i = 0; i < Applied; i++)
        {
            recorder.Begin("c", new KvRequest.Put($"lost/{i}", "v")).Unknown("no answer");
            recorder.Begin("c", new KvRequest.Put($"applied/{i}", "v")).Unknown("no answer");
            var revision = 2 + i;
            var key = new KeyRecord($"applied/{i}", "v", revision, revision, 1, 0);
            changes.Add(new WatchBatch(recorder.Mark(), revision, [new WatchEvent(false, key, Previous: null)]));
        }

        recorder.Begin("c", new KvRequest.Range("lost/", "lost0")).Answered(new KvAnswer.Range([], 0) { Revision = 1 + Applied });
        var history = new RunHistory { Operations = recorder.Operations(), MaxSteps = Steps };

        Assert.Equal(Verdict.Undecided, history.Check().Order.Verdict);
        Assert.Empty(SimRun.Decide(history, () => changes, Steps).Violations);
    }

    [Fact]
    public void A_copy_that_only_answers_with_member_lists_does_not_lock_out_its_original() => InCluster(static world =>
    {
        var original = world.Machines[0].Process!;
        var receiver = world.Machines[1].Process!;
        var copy = new SimProcess(world.Machines[3], world.Random.Fork()) { Incarnation = original.Incarnation + 1 };
        copy.Forget();                                         // it starts no actors that would look it up
        var connection = new SimPeerTransport(copy).Connect(world.MemberOn(receiver.Machine)!);
        world.Links[original.Machine.Number, receiver.Machine.Number].IsCut = true;

        Assert.False(LocksOut(new PeerMessage.MemberListResponse([], [], 1)));
        Assert.True(LocksOut(new PeerMessage.Pong(default) { To = receiver.Self }));

        bool LocksOut(PeerMessage message)
        {
            world.RunUntil(static () => false, TimeSpan.FromSeconds(6));       // until the silent original counts as gone
            Assert.True(connection.TrySend(message with { From = original.Self }));
            world.RunUntil(static () => false, TimeSpan.FromSeconds(1));
            var now = new MonotonicTime(world.Timeline.Now * TimeSpan.NanosecondsPerTick);
            return receiver.Heard.Instead(original.Self, original.Incarnation, now) is not null;
        }
    });

    [Fact]
    public void A_learner_counts_as_a_voter_when_volumes_are_lost() => InCluster(static world =>
    {
        var sizes = new SizeFaults(world, world.Random.Fork(), static (_, _) => { });
        var voter = world.Machines[0].Process!;
        var learner = world.Machines[3];
        voter.Queue(() => _ = voter.Node!.Membership.AddAsync([learner.Url], true));
        Assert.True(world.RunUntil(() => world.MemberOn(learner) is { IsLearner: true }, _patience));
        Assert.True(sizes.IsWell(except: learner));

        voter.Machine.Leave();
        Assert.False(sizes.IsWell(except: learner));           // after a promotion, only two of four voters would remain
    });

    [Fact]
    public void A_new_volume_that_takes_the_id_of_its_predecessor_need_not_remember_its_term() => InCluster(static world =>
    {
        var machine = world.Machines[0];
        var predecessor = machine.Process!.Raft!;
        foreach (var used in world.Used)
        {
            used.Retire();
        }

        machine.Use(hasNewDisk: true);
        machine.Start();
        Assert.True(world.RunUntil(() => machine.Process?.Raft is not null, _patience));

        var successor = machine.Process!.Raft!;
        Assert.Equal(predecessor.Id, successor.Id);
        Assert.True(successor.Term < predecessor.Term);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Entries_of_a_rolled_back_majority_are_lost_only_if_its_leader_commits(bool commits) => InCluster(world =>
    {
        var checker = world.Checker!;
        var isLost = false;
        checker.LostEnd = (_, _, _, _) => isLost = true;
        var members = world.Used.ToList();
        var old = members[1..];
        var kept = checker.Committed;
        var copies = old.ToDictionary(static machine => machine, static machine => machine.Disk.Copy($"/{machine.Name}"));
        CommitWithNewLeader(world);

        RollBack();
        old.ForEach(static machine => machine.ComeBack());
        Assert.True(world.RunUntil(() => old.Exists(Leads), _patience));
        if (!commits)
        {
            RollBack();                                        // which also removes the leader's first entry
            members.ForEach(static machine => machine.ComeBack());
        }

        Assert.True(world.RunUntil(() => old.TrueForAll(static machine => machine.IsServing), _patience));
        Assert.Equal(commits, isLost);

        void RollBack()
        {
            members.ForEach(static machine => machine.Leave());
            foreach (var (machine, files) in copies)
            {
                machine.Disk.PutBack(files, $"/{machine.Name}", asFiles: true);
                checker.Forgot(machine.Self!.Value.Value, kept);
            }
        }
    });

    private static bool Leads(SimMachine machine) => machine.Process?.Raft is { Role: Actors.Raft.Role.Leader };

    /// <summary>Transfers leadership, and waits until all members have the new leader's first entry on disk.</summary>
    private static void CommitWithNewLeader(SimWorld world)
    {
        var checker = world.Checker!;
        var before = checker.Committed;
        var leader = world.Used.Single(Leads).Process!;
        var successor = world.Used.First(static machine => !Leads(machine)).Self!.Value;
        leader.Queue(() => _ = leader.Node!.TransferLeaderAsync(successor, CancellationToken.None));
        Assert.True(world.RunUntil(() => world.Used.All(machine => checker.HeldBy(machine.Process!.Raft!) > before), _patience));
    }

    /// <summary>Runs a test on three serving members and a spare machine, with the checker, and without clients or faults.</summary>
    private static void InCluster(Action<SimWorld> test) => SimThread.Run(() =>
    {
        var random = new Prng(SimSeeds.First);
        var setup = SimSetup.Draw(SimSeeds.First, SimPlan.Copies, random) with { StrictReconfigCheck = false };
        var world = new SimWorld(setup, random) { Checker = new InvariantChecker() };
        world.Links.Loss = 0;
        try
        {
            foreach (var machine in world.Used)
            {
                machine.Start();
            }

            Assert.True(world.RunUntil(world.AllServe, _patience));
            test(world);
            return true;
        }
        finally
        {
            world.Forget();
        }
    });
}
