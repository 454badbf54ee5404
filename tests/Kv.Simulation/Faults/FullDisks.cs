using Kv.Actors.Model;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Fills disks until an operator acts. The operator frees only what the member asks for, so a disk stays nearly full until the faults end.</summary>
internal sealed class FullDisks(SimWorld world, Prng random, Action<string, int> count)
{
    private readonly FullDiskOperator _operator = new(world, random.Fork());
    private readonly HashSet<SimMachine> _watched = [];

    /// <summary>Fills a machine's disk, unless it is nearly full already.</summary>
    public void Fill(SimMachine machine)
    {
        if (!_watched.Add(machine))
        {
            return;
        }

        count("disk that stays full", machine.Number);
        machine.Disk.CapacityBytes = machine.Disk.UsedBytes + random.NextInt(60_000);
        _ = AttendAsync(machine);
    }

    private async Task AttendAsync(SimMachine machine)
    {
        while (machine.Disk.CapacityBytes != long.MaxValue)
        {
            await _operator.Caller.Sleep(TimeSpan.FromMilliseconds(random.NextInt(2000, 20_000)));
            var reply = await _operator.DefragmentAsync(machine);
            if (FullDiskOperator.BytesAskedFor(reply) is { } bytes)
            {
                _operator.Free(machine, bytes);
            }
            else if (!reply.Answered)
            {
                _operator.FreeForStart(machine);
            }
        }

        _watched.Remove(machine);
    }
}
