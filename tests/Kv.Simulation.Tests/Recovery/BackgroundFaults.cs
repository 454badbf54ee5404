using Kv.Simulation.Faults;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Recovery;

/// <summary>Injects crashes, pauses and network faults while a disaster unfolds.</summary>
internal sealed class BackgroundFaults(Deployment deployment)
{
    private readonly SimWorld _world = deployment.World;
    private readonly Partitions _partitions = new(deployment.World, deployment.Random.Fork(), deployment.Count);

    /// <summary>Cuts all links between some machines and the others, for a random time or until the end of <see cref="Run"/>.</summary>
    public void Separate(IReadOnlyList<MemberService> group)
    {
        var links = group.SelectMany(inside => deployment.Services.Except(group).SelectMany(outside => Between(inside.Machine, outside.Machine))).ToList();
        links.ForEach(static link => link.IsCut = true);
        _world.Timeline.After(deployment.Seconds(4, 25), () => links.ForEach(static link => link.IsCut = false));
        deployment.Record("separated", string.Join(' ', group));
    }

    /// <summary>Lets time pass with random faults, or in a third of the calls without any. Afterwards the network works and no process is paused.</summary>
    public void Run(TimeSpan span)
    {
        var until = _world.Timeline.Now + span.Ticks;
        var hasFaults = deployment.Random.NextBool(2.0 / 3);
        _world.Links.Loss = hasFaults && deployment.Random.NextBool(0.2) ? deployment.Random.NextDouble() * 0.2 : 0;
        _world.Links.Duplicates = hasFaults && deployment.Random.NextBool(0.2) ? 0.2 : 0;
        _world.Links.Slowest = TimeSpan.FromMicroseconds(200 << deployment.Random.NextInt(8));
        while (_world.Timeline.Now < until)
        {
            deployment.Wait(TimeSpan.FromTicks(Math.Min(deployment.Seconds(0.1, 5).Ticks, until - _world.Timeline.Now)));
            if (hasFaults && _world.Timeline.Now < until && _world.Machines.Where(static m => m.Process is not null).ToList() is { Count: > 0 } running)
            {
                Inject(deployment.OneOf(running));
            }
        }

        _world.Links.Heal();
        foreach (var machine in _world.Machines)
        {
            machine.Resume();
            machine.Disk.CrashAfter = long.MaxValue;
        }
    }

    private void Inject(SimMachine machine)
    {
        switch (deployment.Random.NextInt(9))
        {
            case 0:
                deployment.Count("kill", machine.Number);
                machine.Kill();
                break;
            case 1:
                deployment.Count("power failure", machine.Number);
                machine.PowerFail();
                break;
            case 2:
                deployment.Count("power failure in a disk operation", machine.Number);
                machine.Disk.CrashAfter = machine.Disk.Operations + deployment.Random.NextInt(30);
                break;
            case 3:
                deployment.Count("orderly stop", machine.Number);
                machine.Stop();
                break;
            case 4:
                deployment.Count("pause", machine.Number);
                machine.Pause();
                _world.Timeline.After(deployment.Seconds(0.2, 8), machine.Resume);
                break;
            case 5:
                _partitions.Isolate(machine);
                break;
            case 6:
                _partitions.CutOneWay(machine);
                break;
            case 7:
                _partitions.CutLink(machine);
                break;
            default:
                _partitions.Clog(machine);
                break;
        }
    }

    private SimLink[] Between(SimMachine one, SimMachine other) => [_world.Links[one.Number, other.Number], _world.Links[other.Number, one.Number]];
}
