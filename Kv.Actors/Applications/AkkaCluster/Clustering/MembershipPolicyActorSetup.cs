using Akka.Actor.Setup;
using Kv.Actors.Dispatch;
using Kv.Actors.Settings;

namespace Kv.Actors.Clustering;

/// <summary>The parameters of an actor system's <see cref="MembershipPolicyActor"/>, which Akka.Cluster creates through <see cref="StoreDowning"/>.</summary>
internal sealed class MembershipPolicyActorSetup(NodeTimeouts timeouts, TimeProvider clock) : Setup
{
    /// <summary>When the node is suspended and evicted. It must not change after <see cref="Store"/> is set.</summary>
    public NodeTimeouts Timeouts { get; set; } = timeouts;

    public TimeProvider Clock { get; } = clock;

    /// <summary>Whether the actor system is an application's, which exits if it cannot join. A member of the service keeps running.</summary>
    public bool IsApplication { get; init; }

    /// <summary>Finds out whether another node's port refuses connections, which shows that its process is gone. It must complete within seconds.</summary>
    public Func<ClusterNode, Task<bool>> IsRefusing { get; set; } = node => PortProbe.IsRefusingAsync(node.Host, node.Port, clock);

    /// <summary>Blocks the node's actors while its lease may have expired.</summary>
    public ClusterFence Fence { get; } = CreateFence();

    public NodeLeases Leases { get; } = new(clock);

    /// <summary>Why the node cannot join; null if nothing prevents it.</summary>
    public string? Obstacle { get; set; }

    /// <summary>The store's reason for refusing the requests that the node needs to join or resume; null if it refuses none.</summary>
    public string? Refusal { get; set; }

    /// <summary>Receives suspensions and evictions; null in the server.</summary>
    public IMembershipObserver? Observer { get; set; }

    /// <summary>Holds back busy actors for the store in this process; null while there is none, or where it is turned off.</summary>
    public ActorPacer? Pacer { get; set; }

    /// <summary>The store. The node joins no cluster before it is set, which is done after the start of the actor system.</summary>
    public TaskCompletionSource<IClusterStore> Store { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with a log line that gives the reason when the node has to leave the cluster; its actor system stops then.</summary>
    public TaskCompletionSource<string> Left { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Revokes the node's leases, so that the other nodes can take over at once. Call it after the actor system has terminated.</summary>
    /// <remarks>Waits only briefly: without a majority, for example when all members stop, the keys stay, and the next node evicts this one.</remarks>
    public async Task ReleaseAsync() =>
        await Leases.RevokeAllAsync().WaitAsync(TimeSpan.FromSeconds(1), Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static ClusterFence CreateFence()
    {
        FencingPlugin.RequireSupport();
        return new ClusterFence();
    }
}
