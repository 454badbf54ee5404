using Kv.Actors.Membership;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>Refuses data of another member or another cluster, as a volume that is mounted in the wrong place has them, before anything is written there.</summary>
internal static class ForeignData
{
    /// <summary>Refuses the data of a member that knows this one as another.</summary>
    /// <remarks>An address or a name alone proves nothing: both may have been changed since.</remarks>
    /// <exception cref="InvalidDataException">They are another member's.</exception>
    public static void RefuseOtherMember(MemberIdentity identity, KvSettings settings)
    {
        if (Known(identity).FirstOrDefault(member => member.Id != identity.Member && member.Name == settings.Name && IsHere(member, settings)) is { } self)
        {
            throw new InvalidDataException(
                $"{settings.DataDir} holds the data of member {identity.Member}{NameOf(identity)}, and {settings.Name} is member {self.Id}: mount the volume of {settings.Name} there. {Way(settings)}");
        }
    }

    /// <summary>Refuses the data of a cluster that does not know this member's address, if the others that the settings name are of another one.</summary>
    /// <exception cref="InvalidDataException">They are another cluster's.</exception>
    public static async Task RefuseOtherClusterAsync(MemberIdentity identity, KvSettings settings, PeerQuestions peers)
    {
        if (!settings.ManagesMembers || settings.InitialMembers.All(member => member.Name == settings.Name) || Known(identity).Any(member => IsHere(member, settings)))
        {
            return;
        }

        var answer = await peers.AskAsync(settings.ElectionTimeout).ConfigureAwait(false);
        if (answer is not null && answer.Cluster != identity.Cluster)
        {
            throw new InvalidDataException(
                $"{settings.DataDir} holds the data of member {identity.Member}{NameOf(identity)} of cluster {identity.Cluster}, and the other members that the settings name are of cluster {answer.Cluster}: "
                + $"mount the volume of {settings.Name} there. {Way(settings)}");
        }
    }

    private static IEnumerable<ClusterMember> Known(MemberIdentity identity) => identity.Founders.Concat(identity.Known);

    private static bool IsHere(ClusterMember member, KvSettings settings) => member.PeerUrls.Intersect(settings.AdvertisePeerUrls).Any();

    private static string NameOf(MemberIdentity identity) => Known(identity).FirstOrDefault(member => member.Id == identity.Member) is { Name: { Length: > 0 } name } ? $" ({name})" : "";

    private static string Way(KvSettings settings) =>
        $"Nothing was changed. If {settings.Name} is to begin without data: {RecoveryAdvice.SetAside(settings.DataDir, settings.WalDir, "foreign")}";
}
