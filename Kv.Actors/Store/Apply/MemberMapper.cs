using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>Maps members to the API's messages and back.</summary>
public static class MemberMapper
{
    /// <summary>Converts one member.</summary>
    public static Member ToMessage(ClusterMember member)
    {
        ArgumentNullException.ThrowIfNull(member);
        var listed = new Member { ID = member.Id.Value, Name = member.Name, IsLearner = member.IsLearner };
        listed.PeerURLs.AddRange(member.PeerUrls);
        listed.ClientURLs.AddRange(member.ClientUrls);
        return listed;
    }

    /// <summary>Converts all members, by ascending id.</summary>
    public static IEnumerable<Member> ToMessage(MemberSet members)
    {
        ArgumentNullException.ThrowIfNull(members);
        return members.All.Select(ToMessage);
    }

    /// <summary>Converts the members that a message lists.</summary>
    public static MemberSet SetOf(IEnumerable<Member> listed)
    {
        ArgumentNullException.ThrowIfNull(listed);
        return listed.Aggregate(MemberSet.Empty, static (set, member) => set.With(new ClusterMember(
            new NodeId(member.ID), member.Name, [.. member.PeerURLs], [.. member.ClientURLs], member.IsLearner)));
    }
}
