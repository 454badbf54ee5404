using Akka.Actor;
using Akka.Cluster;
using Kv.Actors.Messaging;

namespace Kv.Actors.Clustering;

/// <summary>Lets the replicated store decide which nodes are downed. Created by Akka.Cluster (<c>akka.cluster.downing-provider-class</c>).</summary>
internal sealed class StoreDowning(ActorSystem system, Cluster cluster) : IDowningProvider
{
    /// <inheritdoc/>
    /// <remarks>None: a node's actors are suspended when its lease ends.</remarks>
    public TimeSpan DownRemovalMargin => TimeSpan.Zero;

    /// <inheritdoc/>
    public Props DowningActorProps
    {
        get
        {
            // In case the application has replaced the default mailbox.
            FencingPlugin.AddTo(system);
            ReconnectPlugin.AddTo(system);
            var setup = system.Settings.Setup.Get<MembershipPolicyActorSetup>().Value;
            return ActorProps.Of(() => new MembershipPolicyActor(cluster, setup)).WithDispatcher(MembershipPolicyActor.Dispatcher);
        }
    }
}
