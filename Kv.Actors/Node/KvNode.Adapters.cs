using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Requests;

namespace Kv.Actors.Node;

/// <content>The calls that protocol adapters need beside those of etcd's API. They make them through their store client.</content>
public sealed partial class KvNode
{
    /// <summary>The time since the published state was last known to be current: zero on the leader, and null if it is unknown.</summary>
    internal TimeSpan? DataAge => Status.Raft switch
    {
        { IsLeader: true } => TimeSpan.Zero,
        { IsReplica: true } => Replica.Lag,
        _ => Status.LeaderContact.Reached(Status.AppliedIndex) is { } contact ? MonotonicTime.Now(_setup.Shared.Clock).Since(contact) : null,
    };

    /// <summary>Renews leases with one call to the leader.</summary>
    internal Task<Outcome<RenewedBatch>> RenewLeasesAsync(IReadOnlyList<LeaseId> leases) => LeaseBatches.KeepAliveAsync(_setup, Actors, leases);

    /// <summary>Reports the events of the state machine's modules to a listener, from the next batch on.</summary>
    internal void AddModuleListener(IModuleListener listener)
    {
        _setup.Member.ModuleListeners.Add(listener);
        _setup.Member.Audience.Join();
    }

    /// <summary>Undoes <see cref="AddModuleListener"/>.</summary>
    internal void RemoveModuleListener(IModuleListener listener)
    {
        _setup.Member.ModuleListeners.Remove(listener);
        _setup.Member.Audience.Leave();
    }
}
