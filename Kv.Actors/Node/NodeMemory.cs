using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Settings;
using Kv.Actors.State;

namespace Kv.Actors.Node;

/// <summary>Connects a member's <see cref="MemoryAccount"/> to its store, its metrics and its log.</summary>
internal static class NodeMemory
{
    private const string Limit = "memory";
    private const int LeaseBytes = 300;

    public static MemoryAccount CreateAccount(KvSettings settings, PublishedState published, Refusals refusals)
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

        published.OnPublished = root => account.SetStoreBytes(StoreBytes(settings, root.Kv.Stats));
        return account;
    }

    /// <summary>The caches count with their limits as soon as the store is large enough to fill them.</summary>
    private static long StoreBytes(KvSettings settings, in MvccStats stats)
    {
        var keyBytes = 2 * stats.KeyMemoryBytes;               // one delete or snapshot can double them, with no time to evict a client
        var valueBytes = Math.Min(stats.RecordBytes, settings.ValueMemoryBytes);
        var logBytes = Math.Min(settings.CatchUpBytes, settings.Memory.HeapBytes);
        var backupBytes = settings.ContinuousBackup.To.Length > 0 ? settings.ContinuousBackup.BufferBytes : 0;
        var treeWatchBytes = settings.ZooKeeper?.MaxWatchBytes ?? 0;
        return keyBytes + (stats.Leases * LeaseBytes) + valueBytes + logBytes + backupBytes + treeWatchBytes;
    }
}
