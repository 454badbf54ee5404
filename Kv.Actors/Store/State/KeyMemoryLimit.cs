using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.State;

/// <summary>The limit for the memory of keys that is in force: the smallest of all members. A member that is down counts, so that it can return.</summary>
/// <param name="Bytes">The limit.</param>
/// <param name="Owner">The member whose limit it is; null for this member.</param>
internal readonly record struct KeyMemoryLimit(long Bytes, ClusterMember? Owner)
{
    /// <param name="members">The members with their published limits.</param>
    /// <param name="self">This member, whose published limit may be that of an earlier run.</param>
    /// <param name="ownBytes">This member's setting.</param>
    public static KeyMemoryLimit Of(MemberSet members, NodeId self, long ownBytes)
    {
        foreach (var member in members.ByKeyMemory)
        {
            if (member.Id != self && member.KeyMemoryBytes < ownBytes)
            {
                return new KeyMemoryLimit(member.KeyMemoryBytes, member);
            }
        }

        return new KeyMemoryLimit(ownBytes, Owner: null);
    }

    public bool IsReachedBy(in MvccStats stats) => stats.KeyMemoryBytes >= Bytes;

    /// <summary>Tells the operator that the keys have reached the limit, and what to do.</summary>
    public string DescribeFull(in MvccStats stats)
    {
        var text = KeyMemory.DescribeFull(stats, Bytes);
        return Owner is null ? text : $"{text}; this is the limit of member {Owner.Label}, which applies until that member has more memory or is removed";
    }
}
