using Akka.Actor.Setup;
using Kv.Actors.Dispatch;

namespace Kv.Actors.Clustering;

/// <summary>Gives an actor system's <see cref="JudgeActor"/> what it needs; Akka.Cluster creates the actor by the name of its provider.</summary>
/// <param name="lease">Time after its last sign of life at which others take the node for gone.</param>
/// <param name="clock">The time.</param>
internal sealed class JudgeActorSetup(TimeSpan lease, TimeProvider clock) : Setup
{
    /// <summary>Time after its last sign of life at which others take the node for gone.</summary>
    public TimeSpan Lease { get; } = lease;

    /// <summary>The time.</summary>
    public TimeProvider Clock { get; } = clock;

    /// <summary>Whether the actor system is an application's, which ends when it cannot join; in the service a member goes on without the Akka cluster.</summary>
    public bool IsApplication { get; init; }

    /// <summary>Holds up the node's actors when its lease may have ended.</summary>
    public ClusterFence Fence { get; } = new();

    /// <summary>Holds back busy actors for the store in this process; null while there is none, or where it is turned off.</summary>
    public ActorPacer? Pacer { get; set; }

    /// <summary>The store. The node joins no cluster before it is set, which is done after the start of the actor system.</summary>
    public TaskCompletionSource<IClusterStore> Store { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with the reason when the node has to leave the cluster; its actor system stops then.</summary>
    public TaskCompletionSource<string> Left { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Gives the node's lease back, so that others can act at once. To be called when its actor system has ended.</summary>
    /// <remarks>It does not wait for long: without a majority, as when all members stop, nobody can take it, and it ends by itself.</remarks>
    public async Task ReleaseAsync()
    {
        if (Fence.Lease is { } lease)
        {
            await lease.DisposeAsync().AsTask().WaitAsync(Lease / 3, Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
