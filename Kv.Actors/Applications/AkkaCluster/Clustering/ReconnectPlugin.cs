using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Remote.Transport;

namespace Kv.Actors.Clustering;

/// <summary>Makes Akka.Remote keep the sequence numbers of its system messages when a reconnect to a known node fails.</summary>
/// <remarks>
/// Akka.Remote keeps them when a connection breaks, but discards them when a new one cannot be opened. The other node keeps its own if it was paused
/// meanwhile. It then ignores this node's next system messages, such as a <c>Watch</c>, and quarantines this node after sending one itself. So this
/// plugin reports a failed reconnect as a broken connection. The numbers are discarded when <see cref="MembershipPolicyActor"/> removes the node.
/// </remarks>
internal sealed class ReconnectPlugin : ActorProducerPluginBase
{
    private const string Supervisor = "Akka.Remote.ReliableDeliverySupervisor";
    private const string FailedConnect = "Akka.Remote.InvalidAssociation";
    private const string InAkkaRemote = ", Akka.Remote";

    /// <summary>Registers the plugin, unless the actor system has it already.</summary>
    public static void AddTo(ActorSystem system) => ((ExtendedActorSystem)system).ActorPipelineResolver.Register(new ReconnectPlugin());

    /// <inheritdoc/>
    public override bool CanBeAppliedTo(Type actorType) => actorType.FullName == Supervisor;

    /// <inheritdoc/>
    public override void AfterIncarnated(ActorBase actor, IActorContext context)
    {
        // Akka's decider logs each failure itself.
        var decider = StrategyOf(actor).Decider;
        var strategy = new OneForOneStrategy(failure => decider.Decide(Translate(actor, failure)), loggingEnabled: false);

        // After the plugins, Akka sets the actor's strategy from its props.
        SetProps((ActorCell)context, context.Props.WithSupervisorStrategy(strategy));
    }

    private static Exception Translate(ActorBase supervisor, Exception failure)
    {
        var isFailedReconnect = failure.GetType().FullName == FailedConnect
            && ReasonOf(failure) != DisassociateInfo.Quarantined
            && RemoteUidOf(supervisor) is not null;
        return isFailedReconnect ? new IOException(failure.GetBaseException().Message) : failure;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_SupervisorStrategyInternal")]
    private static extern SupervisorStrategy StrategyOf(ActorBase actor);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_Props")]
    private static extern void SetProps(ActorCell cell, Props props);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Uid")]
    private static extern int? RemoteUidOf([UnsafeAccessorType(Supervisor + InAkkaRemote)] object supervisor);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_DisassociationInfo")]
    private static extern DisassociateInfo? ReasonOf([UnsafeAccessorType(FailedConnect + InAkkaRemote)] object failure);
}
