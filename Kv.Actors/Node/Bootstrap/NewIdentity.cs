using System.Buffers.Binary;
using System.Security.Cryptography;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>Creates the identity of a member that has no stored one.</summary>
internal static class NewIdentity
{
    /// <summary>Creates the identity of an initial member. As in etcd, the ids of member and cluster follow from <c>--initial-cluster</c>.</summary>
    /// <exception cref="InvalidDataException">The member is not in that list.</exception>
    public static MemberIdentity FromFlags(KvSettings settings)
    {
        var members = InitialCluster.CreateMembers(settings.InitialMembers, settings.ClusterToken);
        var self = members.FirstOrDefault(member => member.Name == settings.Name) ?? throw new InvalidDataException(InitialCluster.CannotFind(settings.Name));
        return new MemberIdentity(self.Id, MemberIds.Cluster(members.Select(static member => member.Id)), members, []) { Lineage = Lineage.Empty };
    }

    /// <summary>Creates the identity of a member that takes its id from another member's list.</summary>
    public static MemberIdentity FromAnswer(ClusterMember self, PeerMessage.MemberListResponse answer) =>
        new(self.Id, answer.Cluster, [], answer.Members) { Lineage = answer.SenderLineage, MayHaveServed = answer.MayBeBehind };

    /// <summary>Draws a random number for a lineage's id or basis. A simulation's seed makes it repeatable.</summary>
    public static ulong DrawLineageNumber(ulong? seed, NodeId member, Incarnation run)
    {
        var number = seed is { } fixedSeed
            ? new Prng(fixedSeed ^ new Prng(member.Value).NextULong() ^ run.RequestIdBase).NextULong()
            : BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        return Math.Max(number, LineageTag.EmptyBasis + 1);
    }
}
