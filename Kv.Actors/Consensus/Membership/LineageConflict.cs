namespace Kv.Actors.Membership;

/// <summary>One side of a conflict between two members of different lineages.</summary>
/// <param name="Self">The member, with the peer URLs that its process advertises.</param>
/// <param name="Members">Its member list.</param>
internal sealed record LineageSide(Lineage Lineage, ClusterMember Self, IReadOnlyList<ClusterMember> Members)
{
    /// <summary>
    /// Whether this side lists another member at the address of a process. Its own record is ignored, because a copy on other ports still has the original's
    /// record.
    /// </summary>
    public bool Lists(ClusterMember process) => Members.Any(member => member.Id != Self.Id && member.IsAt(process.PeerUrls));

    /// <summary>Whether a member at this address has served in this lineage.</summary>
    public bool HasServed(ClusterMember address) =>
        Self.IsAt(address.PeerUrls) || Members.Any(member => member.IsAt(address.PeerUrls) && InitialCluster.IsBootstrapped(member));
}

/// <summary>Decides which of two members stops when their lineages meet. Both members come to the same result.</summary>
/// <remarks>
/// <code>
///  the newer lineage began with                        which one stops
///  recover, force or etcdutl, from the older's data    the older: an operator has replaced it
///  an empty bootstrap                                  the newer
///  anything else, such as a flag left in place         the newer, if the older can still have a majority; otherwise the older
/// </code>
/// An old volume always stops if its address has already served in the newer lineage. A pending lineage never stops another member.
/// </remarks>
internal static class LineageConflict
{
    /// <summary>Whether the two claim the same address. A test copy of a member on other ports does not.</summary>
    public static bool Exists(LineageSide own, LineageSide other) => own.Lists(other.Self) || other.Lists(own.Self);

    /// <summary>Whether the member of <paramref name="own"/> has to stop.</summary>
    public static bool MustStop(LineageSide own, LineageSide other)
    {
        if (own.Lineage.IsPending || other.Lineage.IsPending || !Exists(own, other))
        {
            return false;
        }

        return IsNewer(own, other) ? NewerStops(own, other) : !NewerStops(other, own);
    }

    /// <summary>Whether two members wait for each other in vain, because each has restored a different state.</summary>
    public static bool AreDifferentRestores(Lineage own, Lineage other) => own.IsPendingRestore && other.IsPendingRestore && own.Basis != other.Basis;

    private static bool NewerStops(LineageSide newer, LineageSide older)
    {
        if (newer.HasServed(older.Self) || (!newer.Lineage.StartedEmpty && newer.Lineage.Replaces(older.Lineage)))
        {
            return false;
        }

        var voters = older.Members.Where(static member => !member.IsLearner).ToList();
        return newer.Lineage.Origin == LineageOrigin.Bootstrap || voters.Count(voter => !newer.HasServed(voter)) > voters.Count / 2;
    }

    /// <summary>Orders two lineages by ancestry, then by which has taken over the other's address. The clocks decide last.</summary>
    private static bool IsNewer(LineageSide a, LineageSide b)
    {
        if (a.Lineage.Replaces(b.Lineage) != b.Lineage.Replaces(a.Lineage))
        {
            return a.Lineage.Replaces(b.Lineage);
        }

        if (b.HasServed(a.Self) != a.HasServed(b.Self))
        {
            return b.HasServed(a.Self);
        }

        if (IsBootstrappedWithout(a, b) != IsBootstrappedWithout(b, a))
        {
            return IsBootstrappedWithout(a, b);
        }

        return (a.Lineage.CreatedAt, a.Lineage.Id).CompareTo((b.Lineage.CreatedAt, b.Lineage.Id)) > 0;
    }

    /// <summary>Whether one side started empty while the other's member was down. Forcing that member afterwards does not make its data the newer.</summary>
    private static bool IsBootstrappedWithout(LineageSide empty, LineageSide forced) =>
        empty.Lineage.Origin == LineageOrigin.Bootstrap && forced.Lineage.Origin == LineageOrigin.Forced && !empty.HasServed(forced.Self);
}
