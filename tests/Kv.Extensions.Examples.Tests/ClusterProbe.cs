using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Cluster.Tools.Singleton;
using Akka.DistributedData;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Kv.Extensions.Examples.Tests;

/// <summary>An extension that starts the common Akka cluster features in each member. Each actor answers with the address of its node.</summary>
public sealed class ClusterProbe : UntypedActor
{
    public const string Role = "shop", Topic = "news", Sharded = "counters";

    public ClusterProbe()
    {
        var system = Context.System;
        ClusterSharding.Get(system).Start(Sharded, static _ => Props.Create<Answerer>(), ClusterShardingSettings.Create(system).WithRole(Role), new ById());
        Context.ActorOf(
            ClusterSingletonManager.Props(Props.Create<Answerer>(), PoisonPill.Instance, ClusterSingletonManagerSettings.Create(system).WithRole(Role)),
            "singleton");
        DistributedPubSub.Get(system).Mediator.Tell(
            new Akka.Cluster.Tools.PublishSubscribe.Subscribe(Topic, Context.ActorOf(Props.Create<Answerer>(), "subscriber")));
        DistributedData.Get(system);
    }

    protected override void OnReceive(object message) => Unhandled(message);

    public sealed class Answerer : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is string)
            {
                Sender.Tell(AkkaCluster.Get(Context.System).SelfAddress.ToString());
            }
        }
    }

    /// <summary>Sends a text to the entity of that name.</summary>
    public sealed class ById() : HashCodeMessageExtractor(30)
    {
        public override string? EntityId(object message) => message as string;
    }
}
