using Akka.Actor;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Replication;

namespace Kv.Simulation.Planted;

/// <summary>Deliberate bugs in the renewal of leases, which writes nothing to the log. Each leaves out a step that makes up for that.</summary>
internal static class PlantedLeaseFaults
{
    private const string Revived = "lease revived";

    /// <summary>All of them.</summary>
    public static IReadOnlyList<PlantedFault> All { get; } =
    [
        new("a renewal does not wait for the leader's store", "clients' renewals at a leader only confirm its leadership",
            RenewsAfter(ConfirmLeadershipAsync, FaultKinds.Lag), 1) { Rule = Revived },
        new("a renewal does not confirm the leadership", "clients' renewals at a member that believes to lead only wait for its store",
            RenewsAfter(WaitForStoreAsync, FaultKinds.Lag | FaultKinds.Network | FaultKinds.Time), 24) { Rule = Revived },
        new("a renewal waits for unrelated entries", "clients' renewals at a leader wait for its whole log, and do not hold their lease meanwhile",
            RenewsAfter(ReadAsync, FaultKinds.Lag), 12) { Rule = Clients.LeaseClient.WaitingRule },
    ];

    /// <summary>A leader renews a lease that it knows after only one step. All other renewals take the product's path.</summary>
    private static SimPlan RenewsAfter(Func<KvNode, Task<bool>> step, FaultKinds faults) => SimPlan.Cluster with
    {
        Faults = faults,
        Plant = world => world.RenewAt = async (node, lease) =>
        {
            var lessor = node.Leases.Lessor;
            var mayRenew = node.Status.Raft.IsLeader && await step(node) && lessor.AppliedChanges == node.Status.LeaseChanges;
            return mayRenew && lessor.Renew(lease, out var ttlSeconds) == Renewal.Renewed
                ? new KeepAliveReply(KvError.None, ttlSeconds)
                : await node.Leases.KeepAliveAsync(lease);
        },
    };

    private static async Task<bool> ConfirmLeadershipAsync(KvNode node)
    {
        var answer = new TaskCompletionSource<ReadIndexAnswer>();
        node.Actors.Raft.Tell(new RaftCommand.ReadIndex(answer), ActorRefs.NoSender);
        return (await answer.Task).Error == KvError.None;
    }

    private static async Task<bool> ReadAsync(KvNode node) => (await node.Reads.LinearizableAsync(CancellationToken.None)).Ok;

    private static async Task<bool> WaitForStoreAsync(KvNode node)
    {
        await node.PublishedState.WaitForAsync(node.Status.HighestPossibleCommit);
        return true;
    }
}
