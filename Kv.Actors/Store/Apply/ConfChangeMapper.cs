using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Apply;

/// <summary>Maps a <see cref="MemberChange"/> to a log entry and back.</summary>
internal static class ConfChangeMapper
{
    /// <summary>Converts a membership change to a Raft configuration change.</summary>
    /// <param name="request">Identifies the waiting caller; 0 if there is none.</param>
    /// <exception cref="ArgumentException">It is <see cref="MemberChange.Unreadable"/>.</exception>
    public static ConfChange Encode(MemberChange change, RequestId request = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        var type = change switch
        {
            MemberChange.Add { Member.IsLearner: true } => ConfChangeType.AddLearner,
            MemberChange.Add or MemberChange.Promote => ConfChangeType.AddNode,
            MemberChange.Remove => ConfChangeType.RemoveNode,
            MemberChange.Update => ConfChangeType.UpdateNode,
            _ => throw new ArgumentException($"{change} cannot be proposed.", nameof(change)),
        };
        return new ConfChange(type, change.Id.Value, change.ToContext(), request.Value);
    }

    /// <summary>
    /// Applies a configuration change to the members when its entry is applied. The caller must obey: if it is refused, neither
    /// <see cref="MemberSet"/> nor Raft's configuration changes (<see cref="RaftCore.ApplyConfChange(ulong, ConfChangeV2)"/> is not
    /// called).
    /// </summary>
    /// <remarks>A change of several members is accepted or refused as a whole; the end of a joint configuration changes no member.</remarks>
    public static MembershipResult Apply(MemberSet members, ConfChangeV2 change)
    {
        ArgumentNullException.ThrowIfNull(change);
        var result = new MembershipResult(members, KvError.None);
        foreach (var single in change.Changes)
        {
            result = MembershipRules.Apply(result.Members, Decode(single, change.Context.Span));
            if (!result.Accepted)
            {
                return result with { Members = members };
            }
        }

        return result;
    }

    private static MemberChange Decode(ConfChangeSingle single, ReadOnlySpan<byte> context)
    {
        var id = new NodeId(single.NodeId);
        return single.Type switch
        {
            ConfChangeType.AddNode => MemberChange.ReadAdd(id, isLearner: false, context),
            ConfChangeType.AddLearner => MemberChange.ReadAdd(id, isLearner: true, context),
            ConfChangeType.RemoveNode => MemberChange.ReadRemove(id, context),
            ConfChangeType.UpdateNode => MemberChange.ReadUpdate(id, context),
            _ => new MemberChange.Unreadable(id),
        };
    }
}
