using Kv.Actors.Bootstrap;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Actors.Tests.Node;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Gives a <see cref="TestCluster"/> a continuous backup, and reads states from it.</summary>
internal static class BackedUpCluster
{
    public const string Hocon = $"kv.backup.continuous {{ to = \"{MemoryObjectStore.Url}\", upload-interval = 100ms }}\n";

    public const string Restore = $"kv.cluster.restore-from = \"{MemoryObjectStore.Url}\"\n";

    /// <summary>Bootstraps a cluster, and waits for its first base.</summary>
    public static async Task<TestCluster> StartAsync(string more, params string[] names)
    {
        var cluster = await TestCluster.BootstrapAsync(remote: false, Hocon + more, names);
        await cluster.UploadedAsync();
        return cluster;
    }

    /// <summary>Waits until every member sees all that it has applied as restorable.</summary>
    public static Task UploadedAsync(this TestCluster cluster) => Eventually.HoldsAsync(() => cluster.Nodes.Values.All(static node =>
        node.ContinuousBackup.Status is { Newest: { } newest, Error: null } && newest.Index >= node.PublishedState.Current.AppliedIndex));

    /// <summary>Waits until every member reports all that it has applied as verified.</summary>
    public static Task VerifiedAsync(this TestCluster cluster) => Eventually.HoldsAsync(() => cluster.Nodes.Values.All(static node =>
        node.ContinuousBackup.Status is { Verified: { } verified, Error: null } && verified.Position.Index >= node.PublishedState.Current.AppliedIndex));

    /// <summary>Stops all members after their last upload, and deletes their data.</summary>
    public static async Task LoseAllAsync(this TestCluster cluster)
    {
        var names = cluster.Nodes.Keys.ToList();
        await cluster.UploadedAsync();
        await cluster.StopAllAsync();
        names.ForEach(cluster.LoseData);
    }

    /// <summary>Does what <c>kvactors recover</c> does with these settings, for the only member of a cluster.</summary>
    public static async Task RecoverAsync(this TestCluster cluster, string name, string hocon)
    {
        var recovery = cluster.Recovery(name, [name], more: hocon);
        try
        {
            await recovery.ReadBackupAsync(HostServices.Real with { OpenObjectStore = _ => cluster.StoreOf(name) });
            recovery.Restore();
        }
        finally
        {
            recovery.DeleteDownload();
        }
    }

    /// <summary>Returns the location of the timeline that a member uploads to.</summary>
    public static string TimelineOf(this TestCluster cluster, string name) => cluster[name].ContinuousBackup.Status!.Location;

    /// <summary>Returns the current time, and waits until the clock has passed it.</summary>
    public static async Task<long> PassMillisecondAsync()
    {
        var time = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        await Eventually.HoldsAsync(() => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() > time);
        return time;
    }

    /// <summary>Applies a request, and returns the state after it.</summary>
    public static async Task<StoreRoot> ApplyAsync(this TestCluster cluster, string on, InternalRaftRequest request)
    {
        Assert.Equal(KvError.None, (await cluster[on].ProposeAsync<object>(request).WaitAsync(TestCluster.Patience)).Error);
        return cluster[on].PublishedState.Current;
    }

    /// <summary>Lists the names in the bucket that contain a text, in order.</summary>
    public static List<string> Objects(this TestCluster cluster, string part) =>
        [.. cluster.Bucket.Keys.Where(name => name.Contains(part, StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    /// <summary>Makes all requests of some members fail, or succeed again.</summary>
    public static void CutOff(this TestCluster cluster, bool isCut, params IEnumerable<string> names)
    {
        foreach (var name in names)
        {
            cluster.StoreOf(name).Before = (_, _, _) => isCut ? Task.FromException(new IOException("the bucket is down")) : Task.CompletedTask;
        }
    }

    /// <summary>Makes the uploads of some members fail. They can still read the bucket, as a first start must.</summary>
    public static void RefuseUploads(this TestCluster cluster, params IEnumerable<string> names)
    {
        foreach (var name in names)
        {
            cluster.StoreOf(name).Before = static (verb, _, _) =>
                verb == "put" ? Task.FromException(new IOException("the bucket is full")) : Task.CompletedTask;
        }
    }

    /// <summary>Rebuilds a point, and describes its state.</summary>
    public static async Task<string> RebuildAsync(this TestCluster cluster, RestorePoint point, string keyFile = "", string from = MemoryObjectStore.Url)
    {
        using var restore = await ContinuousRestore.FindAsync(
            from, point, owner: null, BackupKeys.Read(PhysicalDisk.Instance, keyFile), _ => cluster.StoreOf("reader"), BackgroundExecutor.Threads,
            CancellationToken.None);
        return Describe((await restore.RebuildAsync(PhysicalDisk.Instance, cluster.PathOf("scratch"), CancellationToken.None)).Root);
    }

    /// <summary>Returns why a point cannot be rebuilt.</summary>
    public static async Task<string> RefusalAsync(this TestCluster cluster, RestorePoint point, string keyFile = "") =>
        (await Assert.ThrowsAsync<InvalidDataException>(() => cluster.RebuildAsync(point, keyFile))).Message;

    public static RestorePoint At(long revision) => new(revision, null);

    /// <summary>Describes the revision, keys, leases and users of a state.</summary>
    public static string Describe(StoreRoot root) =>
        $"{root.Kv.CurrentRevision}: {DescribeKeys(root.Kv)}; leases {string.Join(',', root.Leases.InOrder())}; users {string.Join(',', root.Auth.Users.Keys)}";

    public static string DescribeKeys(MvccRoot root) => string.Join(',', root.Range(new RangeQuery(KeyRange.All)).Value!.Kvs.ToArray().Select(static kv =>
        $"{Convert.ToHexString(kv.Key)}={Crc32C.Compute(kv.ReadValue().Span):x}@{kv.CreateRevision}/{kv.ModRevision}/{kv.Version}/{kv.Lease.Value}"));
}
