using Kv.Actors.Membership;

namespace Kv.Actors.Apply;

/// <summary>The version of the rules by which log entries are applied, so that members of different releases never apply one differently.</summary>
/// <remarks>
/// <para>Each member publishes a version that its program supports. The version in force is the lowest of them, and never
/// decreases.</para>
/// <para>A release that adds a kind of entry or a field, or changes an entry's result, raises <see cref="Latest"/>. It proposes the new entries only once that
/// version is in force (<see cref="State.StoreRoot.DataVersion"/>). So members can be upgraded one by one, and downgraded again until the last one is
/// upgraded.</para>
/// </remarks>
public static class DataVersion
{
    /// <summary>The newest version that this program knows.</summary>
    public const int Latest = HasLogouts;

    /// <summary>From this version on, an operator's removal of a member may block automatic joins at its URLs.</summary>
    public const int RemembersRemovals = 2;

    /// <summary>From this version on, the state has a lineage. The entry that begins a new lineage brings this version into force at once.</summary>
    internal const int HasLineage = 3;

    /// <summary>From this version on, members store their checkpoints as segments (data format 2), and leaders send segments as snapshots.</summary>
    internal const int HasSegments = 3;

    /// <summary>From this version on, the log may have entries of <see cref="StateModules"/>, and their keys are reserved.</summary>
    internal const int HasModules = 3;

    /// <summary>From this version on, the state has tenants. Only the first tenant brings it into force, so other clusters can still go back.</summary>
    internal const int HasTenants = 4;

    /// <summary>From this version on, learners may be replicas. Only the first replica brings it into force.</summary>
    internal const int HasReplicas = 5;

    /// <summary>From this version on, the state has logouts and the members' root passwords. Only the first of either brings it into force.</summary>
    internal const int HasLogouts = 6;

    /// <summary>From this version on, the store may have skipped revisions without compacting them. Going back in time brings it into force.</summary>
    internal const int SkipsRevisions = 6;

    /// <summary>The version that a member publishes. Before the first tenant or replica, the members are asked directly whether they support it.</summary>
    internal const int Published = HasLineage;

    /// <summary>
    /// The first release that supports each version, starting with version 1. When you raise <see cref="Latest"/>, add the next release here.
    /// </summary>
    private static readonly string[] _firstReleases = ["0.1.0", "0.1.0", "0.2.0", "0.3.0", "0.5.0", "0.6.0"];

    /// <summary>Returns the oldest release that can read data of a version.</summary>
    public static string FirstReleaseOf(int version) => _firstReleases[version - 1];

    /// <summary>Whether all members can apply the entries of <see cref="HasLogouts"/>.</summary>
    internal static bool AllowsLogouts(State.StoreRoot root) => root.DataVersion >= HasLogouts || !root.Members.HasOlderRelease;

    /// <summary>Calculates the version in force.</summary>
    /// <param name="inForce">The version until now.</param>
    /// <param name="members">The members; one that has not started yet counts with version 1.</param>
    /// <exception cref="NewerDataException">This program does not support it.</exception>
    public static int Next(int inForce, MemberSet members)
    {
        ArgumentNullException.ThrowIfNull(members);
        var knownToAll = members.All.Select(static member => member.DataVersion).DefaultIfEmpty(inForce).Min();
        return Check(Math.Max(inForce, knownToAll));
    }

    /// <summary>Returns <paramref name="version"/> if this program knows it.</summary>
    /// <exception cref="NewerDataException">It does not.</exception>
    public static int Check(int version) => version <= Latest
        ? version
        : throw new NewerDataException($"the cluster's data has version {version}, but this program supports only versions up to {Latest}");
}

/// <summary>A later release has written data that this program cannot apply. The member must stop, or it would silently diverge from the others.</summary>
public sealed class NewerDataException(string message) : Exception(message);
