using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Maintenance;

/// <summary>Deletes the nodes that are due. Every member with the API does so, because the leader may not have it.</summary>
/// <remarks>A failed proposal needs no handling: the next call finds the same work.</remarks>
internal sealed class TreeMaintenance(ConnectionServices services)
{
    /// <summary>Limits of one entry that deletes nodes.</summary>
    private const int MaxSweptNodes = 1000, MaxSweptCharacters = 64 * 1024;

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
