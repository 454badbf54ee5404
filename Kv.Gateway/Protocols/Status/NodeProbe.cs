using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;

namespace Kv.Gateway.Http;

/// <summary>Reads the state of a node for health and version pages.</summary>
/// <param name="listening">A linearizable read also waits for this, because a member is not ready before clients can connect.</param>
internal sealed class NodeProbe(Func<KvNode> node, Task? listening = null) : INodeProbe
{
    /// <inheritdoc/>
    public bool HasLeader => node().Status.Raft.HasLeader;

    /// <inheritdoc/>
    public bool IsLearner => node().Status.Raft is { IsLearner: true, IsReplica: false };

    /// <inheritdoc/>
    public TimeSpan DiskStall => node().DiskWait is var wait && wait >= node().Settings.ElectionTimeout ? wait : TimeSpan.Zero;

    /// <inheritdoc/>
    public IReadOnlyCollection<string> Alarms =>
        [.. node().PublishedState.Current.Alarms.All.Select(static alarm => alarm.Alarm == AlarmType.Nospace ? "NOSPACE" : "CORRUPT").Distinct()];

    /// <inheritdoc/>
    public string? ClusterVersion => node().PublishedState.Current.ClusterVersion;

    /// <inheritdoc/>
    public async ValueTask<KvError> ReadAsync(bool serializable, CancellationToken cancelled)
    {
        Outcome<StoreRoot> root = serializable ? node().PublishedState.Current : await node().Reads.LinearizableAsync(cancelled).ConfigureAwait(false);
        if (root.Ok && !serializable && listening is { IsCompleted: false })
        {
            await listening.WaitAsync(node().Settings.RequestTimeout, cancelled).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            root = listening.IsCompleted ? root : KvError.Timeout;
        }

        return root.Ok ? root.Value.Kv.Range(new RangeQuery(KeyRange.All) { Limit = 1 }).Error : root.Error;
    }
}
