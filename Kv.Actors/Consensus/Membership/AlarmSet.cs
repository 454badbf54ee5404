using System.Collections.Immutable;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Membership;

/// <summary>The active alarms by member and kind. Immutable: raising or clearing one gives a new set.</summary>
/// <remarks>Source: docs/reference/semantics/membership.md §6. Any member id is allowed, including 0.</remarks>
public sealed class AlarmSet
{
    /// <summary>No alarm.</summary>
    public static readonly AlarmSet Empty = new(ImmutableSortedSet<(ulong, int)>.Empty);

    /// <summary>The member id of the NOSPACE alarm for memory, which clears itself: "memory" in ASCII.</summary>
    /// <remarks>The id separates it from the alarms of quotas and operators, in a form that all releases store and that etcdctl disarms.</remarks>
    internal static readonly NodeId MemoryId = new(0x6d656d6f7279);

    private readonly ImmutableSortedSet<(ulong Member, int Kind)> _raised;

    private AlarmSet(ImmutableSortedSet<(ulong Member, int Kind)> raised)
    {
        _raised = raised;
        HasNoSpace = raised.Any(static alarm => alarm.Kind == (int)AlarmType.Nospace);
        HasCorrupt = raised.Any(static alarm => alarm.Kind == (int)AlarmType.Corrupt);
    }

    /// <summary>Whether a member is out of space, so that puts and grants are refused.</summary>
    public bool HasNoSpace { get; }

    /// <summary>Whether a member's data is corrupt, so that every write is refused.</summary>
    public bool HasCorrupt { get; }

    /// <summary>Whether the alarm of <see cref="MemoryId"/> is raised.</summary>
    internal bool HasNoMemory => HasNoSpace && Contains(MemoryId, AlarmType.Nospace);

    /// <summary>Number of active alarms.</summary>
    public int Count => _raised.Count;

    /// <summary>All active alarms, by member, then kind.</summary>
    public IEnumerable<AlarmMember> All => Of(AlarmType.None);

    /// <summary>The active alarms of one kind, or all for <see cref="AlarmType.None"/>.</summary>
    public IEnumerable<AlarmMember> Of(AlarmType kind) =>
        _raised.Where(alarm => kind == AlarmType.None || alarm.Kind == (int)kind)
            .Select(static alarm => new AlarmMember { MemberID = alarm.Member, Alarm = (AlarmType)alarm.Kind });

    /// <summary>The set with this alarm in it.</summary>
    public AlarmSet Raise(NodeId member, AlarmType kind) => new(_raised.Add((member.Value, (int)kind)));

    /// <summary>The set without this alarm.</summary>
    public AlarmSet Clear(NodeId member, AlarmType kind) => new(_raised.Remove((member.Value, (int)kind)));

    /// <summary>Whether this alarm is raised.</summary>
    public bool Contains(NodeId member, AlarmType kind) => _raised.Contains((member.Value, (int)kind));
}
