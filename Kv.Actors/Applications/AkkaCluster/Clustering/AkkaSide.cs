using Akka.Actor;
using Akka.Actor.Setup;
using Kv.Actors.Remoting;

namespace Kv.Actors.Clustering;

/// <summary>An application's actor system that is in the Akka cluster, beside a node in the same process.</summary>
/// <param name="Streams">The streams of its Akka.Remote.</param>
/// <param name="Policy">Gets the node's store.</param>
/// <param name="Loggers">Connects the loggers of the node's own actor system.</param>
internal sealed record AkkaSide(ActorSystem System, MemberAkkaStreams Streams, MembershipPolicyActorSetup Policy, Setup Loggers);
