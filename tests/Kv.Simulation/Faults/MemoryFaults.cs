using System.Text;
using Kv.Actors.Model;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Flips bits in a member's memory, so that its data diverges. It or the other members must detect it.</summary>
/// <remarks>No client reads the key, as no service could prevent wrong answers before the corruption is detected.</remarks>
internal sealed class MemoryFaults(SimWorld world, Action<string, int> count)
{
    /// <summary>The key whose value changes. A client has put it at the start.</summary>
    public const string Key = "unread/1";

    /// <summary>The name of this fault in the report.</summary>
    public const string Name = "value changed in memory";

    /// <summary>The value that the client has put.</summary>
    public const string Value = "value";

    private static readonly byte[] _key = Encoding.UTF8.GetBytes(Key);

    /// <summary>Whether a member has the right value. A change disappears if the member drops the value from memory, and reads it from its log again.</summary>
    public static bool HasRightValue(SimMachine machine) =>
        machine.Process?.Node?.PublishedState.Current.Kv.Get(_key) is { } version && Encoding.UTF8.GetString(version.ReadValue().ToArray()) == Value;

    /// <summary>Changes the value if all members are present and equal, and there are enough to outvote one member.</summary>
    public void Change(SimMachine machine)
    {
        if (world.Used.Count < 3 || world.Used.Count != world.Members.Count || world.Used.Any(each => !each.IsServing || !world.IsMember(each) || each.Differs)
            || world.Members.WithoutReplicas.Any(static member => member.IsLearner) || world.Members.WithoutReplicas.Count() < 3
            || machine.Process?.Node?.PublishedState.Current.Kv is not { } store || store.Get(_key) is not { } version
            || !world.HaveWatchersSeen(version.ModRevision))
        {
            return;
        }

        count(Name, machine.Number);
        machine.HasDifferingData();
        var value = version.ReadValue().ToArray();
        value[0] ^= 1;
        version.MoveValue(new ValuePlace(value, 0, value.Length));
    }
}
