using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Bits turn in a member's memory, so that its data differ from the others'. The others have to find it.</summary>
/// <remarks>Nobody reads the key, as no service could keep a member from answering wrongly until it is found.</remarks>
internal sealed class MemoryFaults(SimWorld world, Action<string, int> count)
{
    /// <summary>The key whose value changes. A client has put it at the start.</summary>
    public const string Key = "unread/1";

    /// <summary>What the report calls such a fault.</summary>
    public const string Name = "value changed in memory";

    /// <summary>Revisions after the key's, by which the watchers of all keys have seen it.</summary>
    private const int WatchersAhead = 20;

    /// <summary>Changes the value, if all members are there and equal, and enough to outvote one.</summary>
    public void Change(SimMachine machine)
    {
        if (world.Used.Count < 3 || world.Used.Count != world.Members.Count || world.Used.Any(each => !each.IsServing || !world.IsMember(each) || each.Differs) || world.Members.All.Any(static member => member.IsLearner)
            || machine.Process?.Node?.PublishedState.Current.Kv is not { } store || store.Get(System.Text.Encoding.UTF8.GetBytes(Key)) is not { } version
            || store.CurrentRevision < version.ModRevision + WatchersAhead)
        {
            return;
        }

        if (world.Setup.Plan.Faults.HasFlag(FaultKinds.Sizes) && machine.Process.Raft is { Role: Role.Leader })
        {
            return;                                            // members that join would get its data, and could outvote the others
        }

        count(Name, machine.Number);
        machine.HasDifferingData();
        var value = version.ReadValue().ToArray();
        value[0] ^= 1;
        version.MoveValue(new ValuePlace(value, 0, value.Length));
    }
}
