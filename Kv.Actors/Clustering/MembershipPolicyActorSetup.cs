using Akka.Actor.Setup;
using Kv.Actors.Dispatch;

namespace Kv.Actors.Clustering;

/// <summary>The parameters of an actor system's <see cref="MembershipPolicyActor"/>, which Akka.Cluster creates through <see cref="StoreDowning"/>.</summary>
/// <param name="lease">TTL of the lease after which the other nodes consider this one dead.</param>
internal sealed class MembershipPolicyActorSetup(TimeSpan lease, TimeProvider clock) : Setup
{
    /// <summary>TTL of the lease after which the other nodes consider this one dead.</summary>
    public TimeSpan Lease { get; } = lease;

    /// <summary>The time.</summary>
    public TimeProvider Clock { get; } = clock;

    /// <summary>Whether the actor system is an application's, which exits if it cannot join. A member of the service keeps running.</summary>
    public bool IsApplication { get; init; }

    /// <summary>Blocks the node's actors when its lease may have expired.</summary>
    public ClusterFence Fence { get; } = new();

    /// <summary>Holds back busy actors for the store in this process; null while there is none, or where it is turned off.</summary>
    public ActorPacer? Pacer { get; set; }

    /// <summary>The store. The node joins no cluster before it is set, which is done after the start of the actor system.</summary>
    public TaskCompletionSource<IClusterStore> Store { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with the reason when the node has to leave the cluster; its actor system stops then.</summary>
    public TaskCompletionSource<string> Left { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Revokes the node's lease, so that the other nodes can take over at once. Call it after the actor system has terminated.</summary>
    /// <remarks>Waits only briefly: without a majority, for example when all members stop, the lease cannot be revoked and expires later.</remarks>
    public async Task ReleaseAsync()
    {
        if (Fence.Lease is { } lease)
        {
            await lease.DisposeAsync().AsTask().WaitAsync(Lease / 3, Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
