using Kv.Actors.Model;

namespace Kv.Simulation.Machines;

/// <summary>Simulates the latency of a machine's disk: usually a fraction of a millisecond, sometimes much longer, sometimes endless.</summary>
internal sealed class SimDrive(SimMachine machine, Prng random)
{
    private readonly List<(SimProcess Process, string Name, Action Work)> _held = [];

    /// <summary>Shortest time of a step.</summary>
    public TimeSpan Fastest { get; set; } = TimeSpan.FromMicroseconds(80);

    /// <summary>Longest usual time of a step.</summary>
    public TimeSpan Slowest { get; set; } = TimeSpan.FromMicroseconds(900);

    /// <summary>Whether the disk hangs.</summary>
    public bool IsStuck { get; private set; }

    /// <summary>Runs a step after the disk's latency.</summary>
    public void After(SimProcess process, string name, Action work)
    {
        if (IsStuck)
        {
            _held.Add((process, name, work));
            return;
        }

        var span = Fastest + ((Slowest - Fastest) * random.NextDouble());
        machine.World.Timeline.After(span, () =>
        {
            if (process.IsGone)
            {
                return;
            }

            if (IsStuck)
            {
                _held.Add((process, name, work));
                return;
            }

            machine.World.Happened(Happening.Work, machine.Number, Fingerprint.Of(name), 0);
            process.Queue(work);
        });
    }

    /// <summary>Restores the usual latency.</summary>
    public void BeNormal() => Slowest = TimeSpan.FromMicroseconds(900);

    /// <summary>Makes the disk hang from now on.</summary>
    public void Stick()
    {
        IsStuck = true;
        if (machine.Process is { } process && !machine.World.Setup.Plan.WaitsForDisks)
        {
            process.WasHeldUp = true;
        }
    }

    /// <summary>Continues the operations that were waiting.</summary>
    public void Unstick()
    {
        IsStuck = false;
        var held = _held.ToArray();
        _held.Clear();
        foreach (var (process, name, work) in held)
        {
            if (!process.IsGone)
            {
                After(process, name, work);
            }
        }
    }
}
