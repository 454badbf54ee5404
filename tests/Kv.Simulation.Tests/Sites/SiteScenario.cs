using Kv.Simulation.Machines;

namespace Kv.Simulation.Sites;

/// <summary>Adds the replicas of <see cref="FaultKinds.Sites"/>, and checks their role, their lag, and where the leader ends up.</summary>
internal sealed class SiteScenario(SimWorld world)
{
    /// <summary>The names of the checks, with which their failures begin.</summary>
    public const string RoleRule = "replica's role", LagRule = "replica's lag", PriorityRule = "leader priority";

    private static readonly TimeSpan _checkInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The first replica needs an answer from every member at once, which is rare while the links lose many messages.</summary>
    private static readonly TimeSpan _joinTime = TimeSpan.FromMinutes(20);

    /// <summary>An operator's choice of the leader may be followed by the longest wait for a voter that has failed.</summary>
    private static readonly TimeSpan _settleTime = TimeSpan.FromMinutes(22);

    /// <summary>The highest index that any member had applied, by time. A write is acknowledged only after it is applied.</summary>
    private readonly List<(long Time, ulong Index)> _applied = [];
    private readonly Dictionary<SimProcess, long> _firstSeen = [];

    /// <summary>Adds the replicas one after the other. With a cluster size they join by themselves.</summary>
    public void AddReplicas()
    {
        foreach (var machine in world.Machines.Where(machine => world.Setup.IsReplica(machine.Number)))
        {
            var deadline = world.Timeline.Now + _joinTime.Ticks;
            while (!world.Setup.Plan.Faults.HasFlag(FaultKinds.Sizes) && world.MemberOn(machine) is null && world.Timeline.Now < deadline)
            {
                var through = world.Machines.First(static other => other.IsServing).Process!;
                through.Queue(() => _ = through.Node!.Membership.AddAsync([machine.Url], isLearner: true));
                world.RunUntil(() => world.MemberOn(machine) is not null, TimeSpan.FromSeconds(8));
            }

            // A first start gives up if it gets no answer over a lossy link.
            machine.Install();
            while (!world.RunUntil(() => machine.IsServing && world.MemberOn(machine) is { IsReplica: true }, TimeSpan.FromSeconds(5)))
            {
                machine.Start();
                if (world.Timeline.Now > deadline)
                {
                    throw new ViolationException($"n{machine.Number} has not become a replica within {_joinTime}");
                }
            }
        }

        CheckPeriodically();
    }

    /// <summary>Waits in the idle cluster until a voter with the highest priority leads.</summary>
    public void AwaitPreferredLeader()
    {
        var voters = world.Machines.Where(machine => world.IsMember(machine) && world.MemberOn(machine) is { IsLearner: false }).ToList();
        var highest = voters.Max(voter => world.Setup.PriorityOf(voter.Number));
        var preferred = voters.FindAll(voter => world.Setup.PriorityOf(voter.Number) == highest);
        if (!world.RunUntil(() => preferred.Exists(static voter => voter.Process?.Node?.Status.Raft.IsLeader == true), _settleTime))
        {
            throw new ViolationException($"{PriorityRule}: no voter with priority {highest} leads after {_settleTime} without faults");
        }
    }

    private void CheckPeriodically()
    {
        var running = world.Machines.Where(machine => machine.Process?.Node is not null && world.IsMember(machine)).ToList();
        _applied.Add((world.Timeline.Now, running.Select(static machine => machine.Process!.Node!.Status.AppliedIndex).DefaultIfEmpty().Max()));
        foreach (var machine in running.Where(machine => world.Setup.IsReplica(machine.Number)))
        {
            if (world.MemberOn(machine) is { IsLearner: false } voter && !world.Promoted.Contains(voter.Id))
            {
                throw new ViolationException($"{RoleRule}: n{machine.Number} votes, although no operator has promoted it");
            }

            CheckLag(machine.Process!);
        }

        world.Timeline.After(_checkInterval, CheckPeriodically);
    }

    private static bool HasClockJumped(SimMachine machine) => machine.Clock.Offset != TimeSpan.Zero;

    /// <summary>A lag from before the process began depends on the wall clock, which jumps. With accidents, applied entries may be lost.</summary>
    private void CheckLag(SimProcess process)
    {
        var node = process.Node!;
        _firstSeen.TryAdd(process, world.Timeline.Now);
        var lag = world.LagOf(node);
        var completeAt = world.Timeline.Now - (lag * TimeSpan.TicksPerSecond);
        var mayBeFromFile = completeAt < _firstSeen[process] || HasClockJumped(process.Machine);
        if (!node.Status.Raft.IsReplica || mayBeFromFile || world.Setup.Plan.Faults.HasFlag(FaultKinds.Accidents))
        {
            return;
        }

        var due = _applied.FindLast(sample => sample.Time < completeAt).Index;
        if (node.Status.AppliedIndex < due)
        {
            throw new ViolationException($"{LagRule}: n{process.Machine.Number} reports {lag:0.000} s, but lacks entry {due}, which is older");
        }
    }
}
