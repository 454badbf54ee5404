using Kv.Actors.Model;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Slows the disks of all machines, or of all but one, at the same time, as overloaded shared storage does.</summary>
internal sealed class DiskOverload(SimWorld world, Prng random, Action<string, int> count)
{
    /// <summary>The name under which overloads are counted.</summary>
    public const string Name = "overloaded disks";

    private static readonly TimeSpan[] _delays = [TimeSpan.FromSeconds(0.4), TimeSpan.FromSeconds(1.5), TimeSpan.FromSeconds(5)];

    private bool _isHeld;

    /// <summary>The time that each operation of an overloaded disk takes longer; zero if there is no overload.</summary>
    public TimeSpan Delay { get; private set; }

    /// <summary>Overloads the disks for 2 to 30 s. Sometimes the given machine is spared.</summary>
    public void Begin(SimMachine machine)
    {
        if (Delay > TimeSpan.Zero)
        {
            return;
        }

        count(Name, 0);
        Delay = _delays[random.NextInt(_delays.Length)];
        var spared = random.NextBool(0.3) ? machine : null;
        foreach (var slowed in world.Machines.Where(each => each != spared))
        {
            slowed.Drive.Overload = Delay;
        }

        world.Timeline.After(TimeSpan.FromSeconds(random.NextInt(2, 30)), () =>
        {
            if (!_isHeld)
            {
                End();
            }
        });
    }

    /// <summary>Makes the current overload last until <see cref="End"/> is called.</summary>
    public void Hold() => _isHeld = true;

    /// <summary>Restores the speed of all disks.</summary>
    public void End()
    {
        Delay = TimeSpan.Zero;
        foreach (var machine in world.Machines)
        {
            machine.Drive.Overload = TimeSpan.Zero;
        }
    }
}
