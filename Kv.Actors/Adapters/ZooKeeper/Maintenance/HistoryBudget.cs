using Kv.Actors.Mvcc;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Maintenance;

/// <summary>Decides when the store is compacted because of the tree's history, which ZooKeeper's clients neither read nor compact.</summary>
/// <remarks>
/// Only the tree's changes count, so an idle tree takes no history away from etcd's clients. A compaction keeps the newer half, for their watchers.
/// Each compaction hashes the whole store, so the budget is at least an eighth of the store.
/// </remarks>
/// <param name="maxBytes">The budget of a small store.</param>
internal sealed class HistoryBudget(long maxBytes)
{
    /// <summary>The estimated memory of a change without its key and value.</summary>
    private const int ChangeBytes = 100;

    private const int SamplesPerBudget = 16, StorePart = 8;

    private readonly Queue<(long Revision, long Bytes)> _samples = new();  // the bytes of the changes since the previous sample
    private long _sampledBytes;
    private long _newerBytes;
    private long _countedTo;

    /// <summary>Whether the store can keep claimed history: a tenth of its quota is free, and 64 MiB or half of a small quota.</summary>
    public static bool HasRoom(long sizeBytes, long quotaBytes)
    {
        var reserve = Math.Max(quotaBytes / 10, Math.Min(quotaBytes / 2, 64 << 20));
        return quotaBytes <= 0 || quotaBytes - sizeBytes > reserve;
    }

    /// <summary>Counts the new changes, and returns the revision to compact to; null if the history is within its budget. O(new changes).</summary>
    /// <param name="root">The newest state.</param>
    /// <param name="isLeader">Other members allow half as much again, so that normally only the leader proposes.</param>
    /// <param name="memoryBytes">The budget that even a large store does not exceed, because its versions are in memory.</param>
    public long? Decide(MvccRoot root, bool isLeader, long memoryBytes = long.MaxValue)
    {
        Count(root, memoryBytes);
        while (_samples.TryPeek(out var oldest) && oldest.Revision <= root.CompactRevision)
        {
            _sampledBytes -= _samples.Dequeue().Bytes;
        }

        var wanted = Math.Max(maxBytes, root.Stats.RecordBytes / StorePart);
        var budget = Math.Min(wanted, memoryBytes);
        var left = _sampledBytes + _newerBytes;
        if (left <= (isLeader ? budget : budget + (budget / 2)))
        {
            return null;
        }

        foreach (var (revision, bytes) in _samples)
        {
            if ((left -= bytes) <= budget / 2)
            {
                return revision;
            }
        }

        return null;
    }

    private void Count(MvccRoot root, long memoryBytes)
    {
        var history = root.History;
        for (var i = history.IndexOf(Math.Max(_countedTo, root.CompactRevision) + 1); i < history.Count; i++)
        {
            var change = history[i];
            if (!change.Key.AsSpan().StartsWith(TreeKeys.All.Key))
            {
                continue;
            }

            // A deletion counts with the value that its compaction frees, so that deleting nodes makes room under the quota.
            _newerBytes += ChangeBytes + change.Key.Length + ((change.IsTombstone ? root.Previous(change) : change)?.ValueLength ?? 0);
            if (_newerBytes > Math.Min(maxBytes, memoryBytes) / SamplesPerBudget)
            {
                _samples.Enqueue((change.ModRevision, _newerBytes));
                (_sampledBytes, _newerBytes) = (_sampledBytes + _newerBytes, 0);
            }
        }

        _countedTo = root.CurrentRevision;
    }
}
