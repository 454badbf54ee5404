using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Kv.Actors.Dispatch;

namespace Kv.Actors.Clustering;

/// <summary>The default mailbox of actors in an Akka cluster. It keeps its messages while the node's lease may have expired.</summary>
/// <remarks>Akka's own actors are not blocked, because they stop the others. System messages bypass the mailbox's queue.</remarks>
internal sealed class FencedMailbox(Akka.Actor.Settings settings, Config config) : MailboxType(settings, config), IProducesMessageQueue<UnboundedMessageQueue>
{
    private bool _hasPlugins;

    /// <inheritdoc/>
    public override IMessageQueue Create(IActorRef owner, ActorSystem system)
    {
        if (!_hasPlugins)
        {
            // The first mailbox is the root guardian's, so the plugins are there before any other actor.
            _hasPlugins = true;
            FencingPlugin.AddTo(system);
            ReconnectPlugin.AddTo(system);
        }

        return FencedQueue.SetupFor(owner, system) is { } setup ? new FencedQueue(new UnboundedMessageQueue(), setup, owner) : new UnboundedMessageQueue();
    }
}

/// <summary>The same for actors that stash messages.</summary>
internal sealed class FencedDequeMailbox(Akka.Actor.Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<UnboundedDequeMessageQueue>
{
    /// <inheritdoc/>
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) =>
        FencedQueue.SetupFor(owner, system) is { } setup ? new FencedDeque(new UnboundedDequeMessageQueue(), setup, owner) : new UnboundedDequeMessageQueue();
}

/// <summary>A queue behind a <see cref="ClusterFence"/>.</summary>
internal class FencedQueue(IMessageQueue queue, MembershipPolicyActorSetup setup, IActorRef owner) : IMessageQueue, IPacedQueue, IUnboundedMessageQueueSemantics
{
    /// <inheritdoc/>
    public IActorRef Owner => owner;

    /// <inheritdoc/>
    public ActorPacer? Pacer => IsThrottled ? setup.Pacer : null;

    /// <summary>Whether a busy actor is throttled. A bounded queue would drop messages meanwhile.</summary>
    public bool IsThrottled { get; init; } = true;

    /// <inheritdoc/>
    public PacedTurns? Turns { get; set; }

    /// <inheritdoc/>
    public bool HasMessages => queue.HasMessages && setup.Fence.LetsPass(owner);

    /// <inheritdoc/>
    public int Count => queue.Count;

    /// <summary>Finds the setup with an actor's fence; null for Akka's own actors, and in a system that has no fence.</summary>
    public static MembershipPolicyActorSetup? SetupFor(IActorRef? owner, ActorSystem system)
    {
        var setup = system.Settings.Setup.Get<MembershipPolicyActorSetup>();
        return setup.HasValue && owner?.Path.Elements is [var root, var top, ..] path
            && (root == "user" || (path.Count > 2 && top == system.Settings.Config.GetString("akka.cluster.sharding.guardian-name", "sharding")))
            ? setup.Value
            : null;
    }

    /// <inheritdoc/>
    public void Enqueue(IActorRef receiver, Envelope envelope) => queue.Enqueue(receiver, envelope);

    /// <inheritdoc/>
    public bool TryDequeue(out Envelope envelope)
    {
        // The message must be there before the fence is checked. Otherwise a pause after the check would admit one that arrives during the pause.
        if (Turns is not { IsOver: true } && HasMessages && queue.TryDequeue(out envelope))
        {
            Turns?.CountMessage();
            return true;
        }

        envelope = default;
        return false;
    }

    /// <inheritdoc/>
    public void CleanUp(IActorRef owner, IMessageQueue deadletters) => queue.CleanUp(owner, deadletters);
}

/// <summary>A queue with two ends behind a <see cref="ClusterFence"/>.</summary>
internal sealed class FencedDeque(IMessageQueue queue, MembershipPolicyActorSetup setup, IActorRef owner)
    : FencedQueue(queue, setup, owner), IUnboundedDequeBasedMessageQueueSemantics
{
    private readonly IDequeBasedMessageQueueSemantics _deque = (IDequeBasedMessageQueueSemantics)queue;

    /// <inheritdoc/>
    public void EnqueueFirst(Envelope envelope) => _deque.EnqueueFirst(envelope);
}
