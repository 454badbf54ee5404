using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Draws the speeds of disks and the distances between machines, and changes the disks' speeds during a run.</summary>
/// <remarks>These are not faults: they stay when the faults end, and the cluster must work with them.</remarks>
internal sealed class Hardware(SimWorld world, Prng random)
{
    private const double FastestMs = 0.1, SlowestMs = 40;

    /// <summary>Gives each machine a disk and a zone.</summary>
    public void Install()
    {
        var kind = random.NextInt(4);
        var (common, odd) = (Between(FastestMs, kind == 0 ? 10 : 2), random.NextInt(world.Setup.Plan.Members) + 1);
        foreach (var machine in world.Machines)
        {
            SetSyncTime(machine, kind switch
            {
                0 => common,                                                   // all alike
                1 => machine.Number == odd ? Between(15, SlowestMs) : common,  // one much slower than the others
                2 => machine.Number == odd ? common : Between(8, SlowestMs),   // one much faster
                _ => Between(FastestMs, SlowestMs),
            });
        }

        // Members in the same zone are close to each other, so one follower may get entries much earlier than another.
        var roundTrip = random.NextBool(0.4) ? TimeSpan.Zero : random.NextBool(0.4) ? TimeSpan.FromMilliseconds(30) : Between(1, 30);
        var zones = world.Machines.Select(_ => random.NextInt(4)).ToList();
        foreach (var from in world.Machines)
        {
            foreach (var to in world.Machines.Where(to => zones[to.Number - 1] != zones[from.Number - 1]))
            {
                world.Links[from.Number, to.Number].Delay = roundTrip / 2;
            }
        }

        world.Trace?.Write($"zones {string.Join(' ', zones)}, with a round trip of {roundTrip.TotalMilliseconds:F1} ms between them");
    }

    /// <summary>Changes the speed of a disk every few seconds until told to stop. Half of the changes slow the leader's disk down.</summary>
    public void Vary(Func<bool> stopped) => world.Timeline.After(TimeSpan.FromMilliseconds(random.NextInt(500, 12_000)), () =>
    {
        if (stopped() || world.Machines[0].Drive.SyncTime is null)
        {
            return;                                            // a planted fault that needs exact timing has replaced the disks
        }

        var used = world.Used;
        if (random.NextBool(0.5) && used.FirstOrDefault(static machine => machine.Process?.Raft is { Role: Role.Leader }) is { } leader)
        {
            SetSyncTime(leader, Between(15, SlowestMs));
        }
        else
        {
            SetSyncTime(used[random.NextInt(used.Count)], Between(FastestMs, random.NextBool(0.7) ? 2 : SlowestMs));
        }

        world.WantsLoad();
        Vary(stopped);
    });

    private void SetSyncTime(SimMachine machine, TimeSpan time)
    {
        machine.Drive.SyncTime = time;
        world.Trace?.Write($"n{machine.Number} syncs in {time.TotalMilliseconds:F1} ms");
    }

    /// <summary>Draws a time so that each order of magnitude is equally likely.</summary>
    private TimeSpan Between(double leastMs, double mostMs) => TimeSpan.FromMilliseconds(leastMs * Math.Pow(mostMs / leastMs, random.NextDouble()));
}
