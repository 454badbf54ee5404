using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Makes applying take time. A store handles each message after a delay, while its Raft actor and the other members continue.</summary>
internal sealed class StoreLag(SimWorld world, Prng random, Action<string, int> count)
{
    /// <summary>The name under which stalls are counted.</summary>
    public const string Name = "store stalls";

    private readonly Dictionary<SimMachine, TimeSpan> _usualDelay =
        world.Machines.ToDictionary(static machine => machine, _ => TimeSpan.FromMicroseconds(10 << random.NextInt(8)));

    private readonly Dictionary<SimMachine, long> _stalledUntil = [];

    /// <summary>Returns the time until a machine's store handles its next message.</summary>
    public TimeSpan DelayOf(SimMachine machine)
    {
        var stalledTicks = _stalledUntil.GetValueOrDefault(machine) - world.Timeline.Now;
        return _usualDelay[machine] + TimeSpan.FromTicks(Math.Max(0, stalledTicks));
    }

    /// <summary>Stalls a store for up to 3.2 s, as a large request does. Usually it is the leader's, and otherwise that of the given machine.</summary>
    public void Stall(SimMachine machine)
    {
        var leader = world.Used.FirstOrDefault(static used => used.Process?.Raft is { Role: Role.Leader });
        var stalled = leader is not null && random.NextBool(0.7) ? leader : machine;
        var time = TimeSpan.FromMilliseconds(random.NextInt(20, 100 << random.NextInt(6)));
        _stalledUntil[stalled] = world.Timeline.Now + time.Ticks;
        count(Name, stalled.Number);
        world.WantsLoad();
    }
}
