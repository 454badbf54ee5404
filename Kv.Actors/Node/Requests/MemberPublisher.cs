using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Remoting;
using Kv.Actors.State;

namespace Kv.Actors.Requests;

/// <summary>Publishes a member's attributes to the cluster. Each proposal is retried until it is applied or the node stops.</summary>
internal static class MemberPublisher
{
    /// <summary>Publishes the member's attributes, and the API version unless the cluster has it already.</summary>
    public static async Task<KvError> PublishAsync(NodeSetup setup)
    {
        var self = setup.Member.Status.Self.Value;
        var attributes = new MemberAttributes { MemberId = self, Name = setup.Settings.Name, DataVersion = DataVersion.Published };
        attributes.KeyMemoryBytes = -setup.Settings.KeyMemoryBytes;        // see ClusterMember.PublishedKeyMemory
        attributes.Key = (setup.Transport as PeerTransport)?.Network.Key ?? ClusterMember.NoKey;
        attributes.ClientUrls.AddRange(setup.Settings.AdvertiseClientUrls);
        var error = await setup.Proposer.PublishAsync(() => new InternalRaftRequest { MemberAttributes = attributes }).ConfigureAwait(false);
        return error == KvError.None && setup.Member.PublishedState.Current.ClusterVersion != EtcdMetadata.Version
            ? await PublishVersionAsync(setup).ConfigureAwait(false)
            : error;
    }

    /// <summary>Publishes the API version.</summary>
    public static Task<KvError> PublishVersionAsync(NodeSetup setup) =>
        setup.Proposer.PublishAsync(static () => new InternalRaftRequest { ClusterVersionSet = new ClusterVersionSet { Version = EtcdMetadata.Version } });
}
