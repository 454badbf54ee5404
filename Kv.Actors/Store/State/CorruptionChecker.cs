using Kv.Actors.Model;

namespace Kv.Actors.State;

/// <summary>The hash that a member answered for a revision.</summary>
/// <param name="Hash">The hash, and the compact revision it was taken under.</param>
/// <param name="CurrentRevision">The member's current revision.</param>
public readonly record struct MemberHash(NodeId Member, KvHash Hash, long CurrentRevision);

/// <summary>Compares hashes to find members whose data has diverged: etcd's three corruption checks as pure functions.</summary>
/// <remarks>Hashes can be compared at an equal revision and compact revision only (<see cref="KvHasher"/>).</remarks>
public static class CorruptionChecker
{
    /// <summary>Returns the members whose data differs from this member's; if there are any, this member must not serve.</summary>
    public static IEnumerable<MemberHash> FindConflicts(KvHash own, IEnumerable<MemberHash> others) =>
        others.Where(other => other.Hash.CompactRevision == own.CompactRevision && other.Hash.Hash != own.Hash);

    /// <summary>Returns the first member that a leader finds to be corrupt; null if there is none.</summary>
    /// <param name="before">The leader's hash, taken when the others were asked for that revision.</param>
    /// <param name="after">The leader's hash after all writes that were acknowledged in the meantime.</param>
    /// <param name="others">The others' hashes at the revision of <paramref name="before"/>.</param>
    public static NodeId? FindCorrupt(MemberHash before, MemberHash after, IEnumerable<MemberHash> others)
    {
        if (after.Hash.HashRevision == before.Hash.HashRevision && after.Hash.CompactRevision == before.Hash.CompactRevision
            && after.Hash.Hash != before.Hash.Hash)
        {
            return before.Member;                              // its two hashes of the same history differ
        }

        foreach (var other in others)
        {
            // No member can be ahead of the leader, and a member that has reached the hashed revision must have the same hash.
            if (other.CurrentRevision > after.CurrentRevision
                || other.Hash.CompactRevision > after.Hash.CompactRevision
                || (other.Hash.CompactRevision == before.Hash.CompactRevision && other.Hash.Hash != before.Hash.Hash))
            {
                return other.Member;
            }
        }

        return null;
    }

    /// <summary>Returns the members whose hash of a compaction is not the majority's.</summary>
    /// <param name="own">The leader's hash.</param>
    /// <param name="others">The hashes of the other members that answered.</param>
    /// <param name="members">How many members there are.</param>
    /// <param name="isComplete">Whether all members were compared or a difference was found. The revision then need not be checked again.</param>
    /// <returns>Only member 0 if there is no majority, which puts the whole cluster's data in doubt.</returns>
    public static IReadOnlyList<NodeId> FindDeviating(MemberHash own, IEnumerable<MemberHash> others, int members, out bool isComplete)
    {
        var compared = others.Where(other => other.Hash.CompactRevision == own.Hash.CompactRevision).Append(own).ToList();
        var groups = compared.GroupBy(static member => member.Hash.Hash).ToList();
        isComplete = groups.Count > 1 || compared.Count == members;
        if (groups.Count == 1)
        {
            return [];
        }

        var majority = groups.Find(group => group.Count() >= (members / 2) + 1);
        return majority is null ? [default] : [.. compared.Where(member => member.Hash.Hash != majority.Key).Select(static member => member.Member)];
    }

    /// <summary>Returns the members whose hash is not that of most voters.</summary>
    /// <param name="hashes">The hashes of the same keys at the same revision, and whether the member is a voter.</param>
    /// <param name="voters">Number of voters, those without an answer included.</param>
    /// <returns>Only member 0 if the hashes differ and none has a majority; null if they are equal but too few to be conclusive.</returns>
    public static IReadOnlyList<NodeId>? FindOutvoted(IReadOnlyList<(NodeId Member, uint Hash, bool IsVoter)> hashes, int voters)
    {
        var groups = hashes.GroupBy(static member => member.Hash).ToList();
        var majority = groups.Find(group => group.Count(static member => member.IsVoter) > voters / 2);
        if (majority is not null)
        {
            return [.. hashes.Where(member => member.Hash != majority.Key).Select(static member => member.Member)];
        }

        return groups.Count > 1 ? [default] : null;
    }
}
