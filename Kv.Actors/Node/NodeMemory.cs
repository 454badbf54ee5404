using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;

namespace Kv.Actors.Node;

/// <summary>Connects a member's <see cref="MemoryAccount"/> to its store, its metrics and its log.</summary>
internal static class NodeMemory
{
    private const string Limit = "memory";

    public static MemoryAccount CreateAccount(KvSettings settings, MemberState member, Refusals refusals)
    {
        var limits = settings.Clients;
        var account = new MemoryAccount(settings.Memory, limits)
        {
            Refused = (resource, client) => refusals.Report(ClientLimits.NameOf(resource), limits.SettingOf(resource), client.Name),
            Evicted = client => refusals.Report(Limit, MemoryAccount.Setting, client.Name),
        };
        refusals.Publish(Limit, () => account.UsedBytes, () => account.TotalBytes);
        foreach (var resource in Enum.GetValues<ClientResource>())
        {
            refusals.Publish(ClientLimits.NameOf(resource), () => account.CountOf(resource), () => account.SizeOf(resource));
        }

        var files = settings.StoreFiles;
        if (files.LeastMemoryBytes < files.MemoryBytes && member.Checkpoints.Segments.Values is { } values)
        {
            values.ShrinksTo = () => account.IsShort ? files.LeastMemoryBytes : null;
            values.IsMemoryFull = () => account.IsFull;
        }

        var bufferBytes = BufferBytes(settings);
        member.PublishedState.OnPublished = root => SetStoreBytes(account, files, root.Kv.Stats, bufferBytes + member.Retained.Bytes);
        member.Retained.Released = () => member.PublishedState.OnPublished(member.PublishedState.Current);
        return account;
    }

    /// <summary>The cache of values counts with its limit as soon as the store is large enough to fill it.</summary>
    public static void SetStoreBytes(MemoryAccount account, StoreFileLimits files, in MvccStats stats, long otherBytes)
    {
        // One delete can double the keys that are not deleted yet, with no time to evict a client. A checkpoint or snapshot copies the leases.
        var stateBytes = 2 * (stats.KeyMemoryBytes - stats.DeletionBytes + (stats.Leases * KeyMemory.LeaseBytes)) - stats.LoneTombstoneBytes;
        var deletionBytes = Math.Max(0, stats.KeyMemoryBytes - (2 * stats.DeletionBytes) - stats.LoneTombstoneBytes);
        var leastValueBytes = Math.Min(stats.RecordBytes, files.LeastMemoryBytes);
        var valueBytes = Math.Min(stats.RecordBytes, files.MemoryBytes);
        account.SetStoreBytes(stateBytes + leastValueBytes + otherBytes, cacheBytes: valueBytes - leastValueBytes, deletionBytes);
    }

    /// <summary>The log does not shrink, because a follower would then need a snapshot sooner.</summary>
    private static long BufferBytes(KvSettings settings)
    {
        var logBytes = Math.Min(settings.CatchUpBytes, settings.Memory.HeapBytes);
        var backupBytes = settings.ContinuousBackup.To.Length > 0 ? settings.ContinuousBackup.BufferBytes : 0;
        var treeWatchBytes = settings.ZooKeeper is { SharesWatchMemory: false } tree ? tree.MaxWatchBytes : 0;
        return logBytes + backupBytes + treeWatchBytes;
    }
}
