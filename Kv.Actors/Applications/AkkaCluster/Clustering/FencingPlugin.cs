using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;

namespace Kv.Actors.Clustering;

/// <summary>Puts the queue of an actor with any other mailbox type behind the fence. Akka calls it after each actor's constructor.</summary>
/// <remarks>
/// Akka has no hook for all mailbox types, so this replaces the mailbox's queue with a wrapper before the first message. The wrapper has no state of its
/// own, so it does not matter whether a concurrent sender uses it or the queue.
/// </remarks>
internal sealed class FencingPlugin : ActorProducerPluginBase
{
    /// <summary>Registers the plugin, unless the actor system has it already.</summary>
    public static void AddTo(ActorSystem system) => ((ExtendedActorSystem)system).ActorPipelineResolver.Register(new FencingPlugin());

    /// <summary>Tries the replacement of a queue. Akka would only log a failure in the plugin, and run the actor without the fence.</summary>
    /// <exception cref="NotSupportedException">It does not work with the application's version of Akka.NET.</exception>
    public static void RequireSupport()
    {
        var mailbox = new Mailbox(new UnboundedMessageQueue());
        try
        {
            QueueOf(mailbox) = new UnboundedMessageQueue();
        }
        catch (MissingMemberException missing)
        {
            throw new NotSupportedException(
                $"Akka.NET {typeof(Mailbox).Assembly.GetName().Version} does not let KvActors suspend the actors of a node that has lost its lease. "
                    + "Use the version of Akka.NET that the package Kv.Actors names, or a later release of KvActors.", missing);
        }
    }

    /// <inheritdoc/>
    public override void AfterIncarnated(ActorBase actor, IActorContext context)
    {
        if (context is ActorCell { Mailbox: { MessageQueue: not FencedQueue and var queue } mailbox }
            && FencedQueue.SetupFor(context.Self, context.System) is { } setup)
        {
            QueueOf(mailbox) = queue is IDequeBasedMessageQueueSemantics
                ? new FencedDeque(queue, setup, context.Self) { IsThrottled = false }
                : new FencedQueue(queue, setup, context.Self) { IsThrottled = false };
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<MessageQueue>k__BackingField")]
    private static extern ref IMessageQueue QueueOf(Mailbox mailbox);
}
