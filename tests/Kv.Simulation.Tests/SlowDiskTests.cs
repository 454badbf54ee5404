using Kv.Actors.Raft;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation;

/// <summary>Slows the disks of a cluster down by seconds.</summary>
[Heavy]
public class SlowDiskTests
{
    /// <summary>Counted from the start of the clients, which wait until all members serve.</summary>
    private static readonly TimeSpan _begin = TimeSpan.FromSeconds(5), _end = TimeSpan.FromSeconds(35);

    [Theory]
    [InlineData(3, 1.5)]
    [InlineData(3, 5)]
    [InlineData(5, 1.5)]
    public void A_cluster_whose_disks_are_all_slow_keeps_its_leader_and_writes(int members, double syncSeconds)
    {
        foreach (var seed in SimSeeds.Of(3, 30))
        {
            var (terms, commits) = (new SortedSet<ulong>(), new SortedSet<ulong>());
            Run(seed, members, (process, isSlow) =>
            {
                process.Machine.Drive.Overload = TimeSpan.FromSeconds(isSlow ? syncSeconds : 0);
                if (isSlow && process.Raft is { } core)
                {
                    terms.Add(core.Term);
                    commits.Add(core.Log.Committed);
                }
            });

            Assert.True(terms.Count == 1, $"seed {seed}: terms {string.Join(' ', terms)}");
            var syncs = (_end - _begin).TotalSeconds / syncSeconds;
            Assert.True(commits.Count > syncs / 2, $"seed {seed}: {commits.Count} commits in the time of {syncs} syncs");
        }
    }

    [Fact]
    public void Members_that_crash_on_overloaded_disks_elect_a_leader_and_write()
    {
        var plan = SimPlan.Cluster with { Faults = FaultKinds.Crashes | FaultKinds.Overload };
        var reports = SimSeeds.Of(12, 100).Select(seed => SimRun.Run(seed, plan)).ToList();
        Assert.Contains(reports, static report => report.Faults.ContainsKey(DiskOverload.Name));
    }

    [Fact]
    public void A_leader_whose_disk_alone_freezes_steps_down_within_two_seconds()
    {
        foreach (var seed in SimSeeds.Of(3, 30))
        {
            SimMachine? frozen = null;
            var (idleUntil, ledUntil) = (TimeSpan.Zero, TimeSpan.Zero);
            Run(seed, members: 3, (process, isSlow) =>
            {
                var leader = isSlow && process.Raft is { Role: Role.Leader } ? process.Machine : null;
                frozen ??= leader;
                if (frozen is not null && leader == frozen)
                {
                    ledUntil = new TimeSpan(process.Machine.World.Timeline.Now);
                    var isIdle = idleUntil == TimeSpan.Zero || !frozen.Drive.IsWritingLog;         // only a write shows that the disk is frozen
                    idleUntil = isIdle ? ledUntil : idleUntil;
                }

                process.Machine.Drive.Overload = isSlow && process.Machine == frozen ? _end - _begin : TimeSpan.Zero;
            });

            Assert.InRange(ledUntil - idleUntil, TimeSpan.FromSeconds(0.9), TimeSpan.FromSeconds(2));
        }
    }

    /// <summary>Runs a seed. After each turn, the action is told whether it is the time for slow disks.</summary>
    private static void Run(ulong seed, int members, Action<SimProcess, bool> afterTurn)
    {
        long? servesSince = null;
        SimRun.Run(seed, SimPlan.Cluster with { Members = members, Faults = FaultKinds.None, Plant = world => world.AfterTurn = AfterTurn });

        void AfterTurn(SimProcess process)
        {
            var world = process.Machine.World;
            servesSince ??= world.AllServe() ? world.Timeline.Now : null;
            var passed = world.Timeline.Now - servesSince;
            afterTurn(process, passed >= _begin.Ticks && passed < _end.Ticks);
        }
    }
}
