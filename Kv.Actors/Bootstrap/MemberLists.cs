using Kv.Actors.Membership;
using Kv.Actors.Peers;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>Interprets the member list that another member has sent.</summary>
internal static class MemberLists
{
    /// <summary>Whether any member of the cluster has served clients.</summary>
    public static bool IsRunning(PeerMessage.MemberListResponse answer) => answer.Members.Any(InitialCluster.IsBootstrapped);

    /// <summary>Finds the member that has this member's peer URLs.</summary>
    public static ClusterMember? FindSelf(PeerMessage.MemberListResponse answer, KvSettings settings) =>
        answer.Members.FirstOrDefault(member => member.IsAt(settings.AdvertisePeerUrls));
}
