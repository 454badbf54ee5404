using Kv.Actors.Membership;
using Kv.Actors.Peers;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>Interprets the member list that another member has sent.</summary>
internal static class MemberLists
{
    /// <summary>Whether any member of the cluster has served clients.</summary>
    public static bool IsRunning(PeerMessage.MemberListResponse answer) => answer.Members.Any(InitialCluster.IsBootstrapped);

    /// <summary>Whether the cluster began with earlier data, and not with a bootstrap.</summary>
    public static bool IsRestored(PeerMessage.MemberListResponse answer) =>
        answer.SenderLineage.Origin is not (LineageOrigin.Update or LineageOrigin.Bootstrap);

    /// <summary>Finds the member that has this member's peer URLs.</summary>
    public static ClusterMember? FindSelf(PeerMessage.MemberListResponse answer, KvSettings settings) =>
        answer.Members.FirstOrDefault(member => member.IsAt(settings.AdvertisePeerUrls));

    /// <summary>Whether a list of the same cluster has this member under an id that an earlier answer has neither as a member nor as removed.</summary>
    /// <remarks>Ids are not reused, so such a list is the newer one.</remarks>
    public static bool AddsSelf(PeerMessage.MemberListResponse earlier, PeerMessage.MemberListResponse answer, KvSettings settings)
    {
        var isSameCluster = answer.Cluster == earlier.Cluster && answer.SenderLineage.Tag == earlier.SenderLineage.Tag;
        if (!isSameCluster || FindSelf(answer, settings) is not { } self)
        {
            return false;
        }

        return !earlier.RemovedIds.Contains(self.Id.Value) && !earlier.Members.Any(member => member.Id == self.Id);
    }

    /// <summary>Names the member that has sent a list.</summary>
    public static string SenderOf(PeerMessage.MemberListResponse answer) =>
        answer.Members.FirstOrDefault(member => member.Id == answer.From)?.Label ?? answer.From.ToString();
}
