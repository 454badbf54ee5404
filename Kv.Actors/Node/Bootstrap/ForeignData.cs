using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>Recognizes the data of another member or another cluster, for example on a volume that is mounted in the wrong place.</summary>
internal static class ForeignData
{
    /// <summary>Returns the reason to refuse data that lists this member under a different id than its owner's; null for any other data.</summary>
    /// <remarks>Both the name and the address must match. Either alone proves nothing, because both can be changed.</remarks>
    public static string? WhyOtherMember(MemberIdentity identity, KvSettings settings) =>
        Known(identity).FirstOrDefault(member => member.Id != identity.Member && member.Name == settings.Name && IsHere(member, settings)) is { } self
            ? $"{Holds(identity, settings)}, and {settings.Name} is member {self.Id}: {Remedy(settings)}"
            : null;

    /// <summary>Whether a managed member has to ask the members in its settings for their cluster id, because its data does not list its address.</summary>
    public static bool MayBeOtherCluster(MemberIdentity identity, KvSettings settings) =>
        settings.ManagesMembers
        && settings.InitialMembers.Any(member => member.Name != settings.Name)
        && !Known(identity).Any(member => IsHere(member, settings));

    /// <summary>The reason to refuse data of a different cluster than that of the members in the settings.</summary>
    public static string OtherCluster(MemberIdentity identity, ClusterId configured, KvSettings settings) =>
        $"{Holds(identity, settings)} of cluster {identity.Cluster}, and the other members in the settings belong to cluster {configured}: "
        + Remedy(settings);

    private static IEnumerable<ClusterMember> Known(MemberIdentity identity) => identity.InitialMembers.Concat(identity.Known);

    private static bool IsHere(ClusterMember member, KvSettings settings) => member.PeerUrls.Intersect(settings.AdvertisePeerUrls).Any();

    private static string Holds(MemberIdentity identity, KvSettings settings) =>
        $"{settings.DataDir} holds the data of member {identity.Member}"
        + (Known(identity).FirstOrDefault(member => member.Id == identity.Member) is { Name: { Length: > 0 } name } ? $" ({name})" : "");

    private static string Remedy(KvSettings settings) =>
        $"mount the volume of {settings.Name} there. Nothing was changed. "
        + $"To start {settings.Name} without data: {RecoveryAdvice.SetAside(settings.DataDir, settings.WalDir, "foreign")}";
}
