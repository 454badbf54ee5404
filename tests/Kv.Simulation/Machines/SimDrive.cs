using Kv.Actors.Model;
using Kv.Simulation.Faults;

namespace Kv.Simulation.Machines;

/// <summary>Simulates the latency of a machine's disk: from a fraction of a millisecond to tens of milliseconds, sometimes much longer or endless.</summary>
internal sealed class SimDrive(SimMachine machine, Prng random)
{
    private static readonly TimeSpan _normal = TimeSpan.FromMicroseconds(900);
    private readonly List<(SimProcess Process, string Name, Action Work)> _held = [];
    private int _logSteps;

    /// <summary>Shortest time of a step.</summary>
    public TimeSpan Fastest { get; set; } = TimeSpan.FromMicroseconds(80);

    /// <summary>Longest usual time of a step.</summary>
    public TimeSpan Slowest { get; set; } = _normal;

    /// <summary>The disk's typical time for a sync. Each step takes half to one and a half times as long, and a few take five times as long.</summary>
    /// <remarks>If null, a step takes between <see cref="Fastest"/> and <see cref="Slowest"/>. Otherwise only a slowed disk adds that time.</remarks>
    public TimeSpan? SyncTime { get; set; }

    /// <summary>The time that each step takes longer because the storage is overloaded.</summary>
    public TimeSpan Overload { get; set; }

    /// <summary>Whether a write of the log is waiting for the disk.</summary>
    public bool IsWritingLog => _logSteps > 0;

    /// <summary>Whether the disk hangs.</summary>
    public bool IsStuck { get; private set; }

    /// <summary>Whether the disk neither hangs nor is slowed by a fault.</summary>
    public bool IsHealthy => !IsStuck && Slowest <= _normal && Overload == TimeSpan.Zero;

    /// <summary>Runs a step after the disk's latency.</summary>
    public void After(SimProcess process, string name, Action work)
    {
        if (IsStuck)
        {
            _held.Add((process, name, work));
            return;
        }

        var isLog = name.StartsWith("log", StringComparison.Ordinal) && name != "log segments";
        if (isLog)
        {
            _logSteps++;
            machine.World.Reached(machine, WriteStage.LogWriteBegun);
        }

        machine.World.Timeline.After(Latency() + Overload, () =>
        {
            _logSteps -= isLog ? 1 : 0;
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
    public void BeNormal() => Slowest = _normal;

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

    private TimeSpan Latency()
    {
        var span = Fastest + ((Slowest - Fastest) * random.NextDouble());
        if (SyncTime is not { } sync)
        {
            return span;
        }

        return (sync * (0.5 + random.NextDouble()) * (random.NextBool(0.03) ? 5 : 1)) + (Slowest > _normal ? span : TimeSpan.Zero);
    }
}
