using System.Collections.Immutable;
using System.Globalization;
using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>Finds the members to remove from a cluster that is larger than its configured size.</summary>
/// <remarks>
/// Members of a StatefulSet are chosen by their ordinals. Otherwise, members that are already gone leave first, then those with the highest names, as in a
/// StatefulSet. In that case no member is chosen while one is silent but may only be slow, because it could be mistaken for one that is gone.
/// Replicas neither count nor leave.
/// <code>
///  a b c d   2 wanted                      d c
///  a b c d   3 wanted, a gone              a
///  a b c d   3 wanted, a silent for 20 s   none yet
///  a b c d*  3 wanted                      d, a learner
/// </code></remarks>
internal static class SurplusMembers
{
    /// <summary>The time after which a silent member counts as gone.</summary>
    public static readonly TimeSpan Gone = TimeSpan.FromMinutes(1);

    /// <summary>Lists the surplus members in the order in which they should leave.</summary>
    /// <param name="wanted">The members that the cluster should have.</param>
    /// <param name="silentFor">Returns the time since a member was last heard from; zero for this one.</param>
    public static ImmutableArray<ClusterMember> Find(MemberSet members, WantedMembers wanted, Func<NodeId, TimeSpan> silentFor)
    {
        var counted = members.WithoutReplicas.ToList();
        if (wanted.HasNames)
        {
            return [.. InOrder(
                counted.Where(member => wanted.IsSurplus(WantedMembers.NameOf(member))), member => silentFor(member.Id) >= ReconfigHealthCheck.Settled)];
        }

        var surplus = counted.Count - wanted.Count;
        return wanted.Count == 0 || surplus <= 0
            || counted.Exists(member => silentFor(member.Id) is var silence && silence >= ReconfigHealthCheck.Settled && silence < Gone)
            ? []
            : [.. InOrder(counted, member => silentFor(member.Id) >= Gone).Take(surplus)];
    }

    private static IEnumerable<ClusterMember> InOrder(IEnumerable<ClusterMember> members, Func<ClusterMember, bool> isAway) => members
        .Select(member => (Member: member, IsAway: isAway(member), Name: Split(WantedMembers.NameOf(member))))
        .OrderByDescending(static each => each.IsAway)
        .ThenByDescending(static each => each.Member.IsLearner)
        .ThenByDescending(static each => each.Name.Stem, StringComparer.Ordinal)
        .ThenByDescending(static each => each.Name.Number)
        .ThenByDescending(static each => each.Member.Id.Value)
        .Select(static each => each.Member);

    /// <summary>Splits a name so that kv-10 comes after kv-9.</summary>
    private static (string Stem, ulong Number) Split(string name)
    {
        var stem = name.TrimEnd(['0', '1', '2', '3', '4', '5', '6', '7', '8', '9']);
        return (stem, ulong.TryParse(name.AsSpan(stem.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0);
    }
}
