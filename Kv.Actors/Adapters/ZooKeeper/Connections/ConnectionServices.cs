using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>The parts that all connections of a member share.</summary>
/// <param name="Store">The member, its clock and its stop signal.</param>
/// <param name="Settings">Limits and credentials.</param>
/// <param name="Log">Receives the events for the log and the audit log.</param>
/// <param name="RandomBytes">Returns unpredictable bytes, for passwords and nonces.</param>
internal sealed record ConnectionServices(StoreClient Store, ZooKeeperSettings Settings, IConnectionLog Log, Func<int, byte[]> RandomBytes)
{
    public Dispatcher Dispatcher { get; } = new(Store, Settings.MaxWatchBytes);

    public SessionRenewals Renewals { get; } = new(Store);

    public ConnectionMetrics Metrics { get; } = new(Store.Node.Metrics.Registry);

    /// <summary>Size limit of a request. It leaves room in a log entry for the caller's ids.</summary>
    public int MaxRequestBytes { get; } =
        Math.Min(Settings.MaxRequestBytes, Math.Max(1024, Store.Node.Settings.MaxRequestBytes - ZooKeeperSettings.EntryOverheadBytes));

    public MonotonicTime Now => MonotonicTime.Now(Store.Clock);

    /// <summary>Replicates an entry of the tree. ACLs apply to it, and etcd's roles do not.</summary>
    /// <param name="session">The session that the entry opens; otherwise none.</param>
    /// <param name="operations">The number of its operations. Each may write a node and its parent.</param>
    public Task<Outcome<TreeResponse>> ProposeAsync(InternalRaftRequest entry, Requester requester, LeaseId session = default, long operations = 1) =>
        Store.Gate.WriteAsync<TreeResponse>(new Write(entry, requester, Caller: null, session) { ModulePuts = 2 * operations });
}
