using Kv.Actors.Admission;
using Kv.Actors.Lease;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Persistence.Threading;

namespace Kv.Actors.Extensions;

/// <summary>The parts of a node that extensions reach through a <see cref="KvContext"/>.</summary>
/// <param name="Status">Reports the current leader.</param>
/// <param name="Clock">Wall and monotonic time.</param>
/// <param name="Executor">Runs work that must not block the caller.</param>
internal sealed record ExtensionServices(
    PublishedState PublishedState, NodeStatus Status, TimeProvider Clock, BackgroundExecutor Executor, ExtensionMetrics Metrics)
{
    /// <summary>Registers subscribers that wait passively for the next change and must be notified at once.</summary>
    public required ChangeAudience Audience { get; init; }

    /// <summary>Reports the connections to the other members.</summary>
    public required PeerConnectivity Peers { get; init; }

    /// <summary>Maximum number of writes that an extension may have in flight.</summary>
    public required int MaxRequests { get; init; }

    /// <summary>Counts the writes beyond <see cref="MaxRequests"/>.</summary>
    public required Refusals Refusals { get; init; }

    /// <summary>Finds the extension that takes too much memory.</summary>
    public required MemoryGuard Memory { get; init; }

    /// <summary>The extensions that keep failing or are stuck. Their supervisor replaces the list each second.</summary>
    public IReadOnlyList<ExtensionProblem> Problems { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>Finds a root with every write acknowledged before the call.</summary>
    public required Func<CancellationToken, ValueTask<Outcome<StoreRoot>>> Read { get; init; }

    /// <summary>Replicates a transaction. The simulation wraps it with its faults.</summary>
    public required Func<Requester, TxnRequest, Task<Outcome<TxnResponse>>> Commit { get; set; }

    /// <summary>Grants a lease with a TTL in seconds.</summary>
    public required Func<Requester, long, Task<Outcome<LeaseGrantResponse>>> Grant { get; init; }

    /// <summary>Renews a lease.</summary>
    public required Func<LeaseId, ValueTask<KeepAliveReply>> KeepAlive { get; init; }

    /// <summary>Revokes a lease. The result does not matter, because a lease that is not renewed expires.</summary>
    public required Func<LeaseId, Task> Revoke { get; init; }
}
