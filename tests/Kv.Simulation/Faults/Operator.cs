using Kv.Actors.Model;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Acts as an operator who reads why a member does not start with its remaining data, and follows the message until it starts.</summary>
internal sealed class Operator(SimWorld world, Prng random, DiskAccidents disks, FileDamage damage, MembershipFaults members)
{
    private readonly HashSet<SimMachine> _helped = [];

    /// <summary>Whether no member needs help.</summary>
    public bool IsDone => _helped.Count == 0;

    /// <summary>Handles a machine whose process has ended or whose member is excluded.</summary>
    public void Look(SimMachine machine)
    {
        if (machine.NeedsHelp && _helped.Add(machine))
        {
            HelpSoon(machine);
        }
    }

    private void HelpSoon(SimMachine machine) => world.Timeline.After(TimeSpan.FromMilliseconds(random.NextInt(200, 4000)), () =>
    {
        if (!machine.NeedsHelp)
        {
            _helped.Remove(machine);
            disks.LeaveUnmounted(machine);
            return;
        }

        if (!disks.MountAgain(machine) && !damage.PutBack(machine))
        {
            members.Replace(machine);
        }

        HelpSoon(machine);
    });
}
