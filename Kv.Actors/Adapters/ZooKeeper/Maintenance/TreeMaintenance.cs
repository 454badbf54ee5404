using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Tenants.Claims;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Maintenance;

/// <summary>Compacts the tree's history and deletes the nodes that are due. Every member with the API does so, because the leader may not have it.</summary>
/// <remarks>A failed proposal needs no handling: the next call finds the same work.</remarks>
internal sealed class TreeMaintenance(ConnectionServices services)
{
    /// <summary>Limits of one entry that deletes nodes.</summary>
    private const int MaxSweptNodes = 1000, MaxSweptCharacters = 64 * 1024;

    // A quarter of a small quota, so that history alone cannot raise the alarm.
    private readonly HistoryBudget? _history = services.Settings.MaxHistoryBytes switch
    {
        0 => null,
        var maxBytes when services.Store.Node.Settings.QuotaBytes is > 0 and var quota => new HistoryBudget(Math.Min(maxBytes, quota / 4)),
        var maxBytes => new HistoryBudget(maxBytes),
    };

    private readonly LargeChanges _largeChanges = new();

    /// <summary>Compacts the store if the tree's history exceeds its budget. Claimed history is kept while the store has room.</summary>
    /// <remarks>That of a large change is kept in memory until writes are about to stop.</remarks>
    /// <returns>The revision, the claim that it has overridden, and the large change that it has passed in that claim; null if nothing was compacted.</returns>
    public async Task<(long Revision, HistoryClaim? Overridden, long? LargeChange)?> CompactAsync()
    {
        var (node, state) = (services.Store.Node, services.Store.LocalState);
        var root = state.Kv;
        _largeChanges.Samples.Add(services.Now, root.CurrentRevision);
        if (root.IsReleased || root.Get(TreeKeys.State) is null || !node.HasCurrentData)
        {
            return null;
        }

        var claim = services.Store.Tenants.History.OldestClaim();
        var limit = node.KeyMemoryLimit;
        var keyLimit = Math.Max(1, limit.Bytes - (root.Stats.Leases * limit.BytesPerLease));
        if (_history?.Decide(root, node.Status.Raft.IsLeader, memoryBytes: keyLimit / 4) is not { } wanted)
        {
            return null;
        }

        var hasQuota = HistoryBudget.HasRoom(root.Stats.SizeBytesWithoutEvents, node.Settings.QuotaBytes);
        var hasRoom = hasQuota && HistoryBudget.HasRoom(root.Stats.KeyMemoryBytes, keyLimit);
        var overridesClaim = !hasRoom && claim?.Revision < wanted;
        var large = overridesClaim ? _largeChanges.FindFirst(root, limit.Bytes, services.Now) : null;
        var keepsLarge = large <= wanted && hasQuota && !EarlyCompaction.AreWritesAboutToStop(state, limit);
        var revision = claim is not null && (hasRoom || keepsLarge) ? Math.Min(wanted, claim.Revision) : wanted;
        if (revision <= Math.Max(1, root.CompactRevision))
        {
            return null;
        }

        var compacted = await services.Store.CompactAsync(revision).ConfigureAwait(false);
        var overridden = claim?.Revision < revision ? claim : null;
        var passed = overridden is not null && large <= revision ? large : null;
        return compacted.Ok ? (revision, overridden, passed) : null;
    }

    /// <summary>Deletes empty containers and expired TTL nodes. O(containers and TTL nodes).</summary>
    public async Task SweepAsync()
    {
        var state = services.Store.LocalState;
        var tree = state.Kv.IsReleased ? null : new TreeView(state);
        var now = services.Store.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        if (tree?.State is not { Import: 0 } || !services.Store.Node.HasCurrentData || tree.Root.Kv.Count(TreeKeys.Sweeps) == 0)
        {
            return;
        }

        Queue<string> FindDue() => new(tree.SweptPaths().Where(path => IsDue(tree, path, now)));
        var due = await services.Store.Executor.Run("node sweep", FindDue, services.Store.Stopping).ConfigureAwait(false);
        while (due.Count > 0
            && (await services.ProposeAsync(TreeEntries.Sweep(now, TakeBatch(due)), Requester.Member).ConfigureAwait(false)).Error == KvError.None)
        {
            services.Store.Stopping.ThrowIfCancellationRequested();
        }
    }

    private static List<string> TakeBatch(Queue<string> due)
    {
        List<string> batch = [due.Dequeue()];
        for (var length = batch[0].Length; batch.Count < MaxSweptNodes && due.TryPeek(out var next) && (length += next.Length) <= MaxSweptCharacters;)
        {
            batch.Add(due.Dequeue());
        }

        return batch;
    }

    private static bool IsDue(TreeView tree, string path, long now)
    {
        try
        {
            return tree.Find(path)?.IsDue(now) == true;
        }
        catch (InvalidDataException)
        {
            return false;                                      // a damaged node must not keep the others from being deleted
        }
    }
}
