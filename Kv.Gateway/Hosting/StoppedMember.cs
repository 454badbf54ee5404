using Kv.Actors.Bootstrap;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Gateway.Config;
using Kv.Gateway.Logging;
using Kv.Gateway.Unix;
using Kv.Persistence.Io;
using Kv.Persistence.Wal;

namespace Kv.Gateway.Hosting;

/// <summary>Reads what the directory of a stopped member holds, also where the member itself refuses to start.</summary>
/// <remarks>
/// A lone member without network is started on a copy, so that the directory stays as it is. What the log holds counts, committed or not. Checkpoints are never written
/// again once they are there, and are linked, not copied.
/// </remarks>
internal static class StoppedMember
{
    /// <summary>Reads it.</summary>
    /// <param name="options">Name the directories.</param>
    /// <param name="copy">Where the copy is made. It is deleted afterwards, and before if a run that was killed has left one.</param>
    /// <param name="read">Reads the member that has been started on the copy.</param>
    /// <exception cref="IOException">The member runs, has no data, or there is no room for the copy.</exception>
    /// <exception cref="InvalidDataException">The data cannot be read; the message says why.</exception>
    public static async Task<T> ReadAsync<T>(KvServerOptions options, string copy, Func<KvNode, Task<T>> read)
    {
        using var unused = Lock(options.DataDir);
        try
        {
            Delete(copy);
            Copy(options.DataDir, options.WalDir ?? Path.Combine(options.DataDir, "member", "wal"), copy);
            return await StartAsync(options, copy, read).ConfigureAwait(false);
        }
        finally
        {
            Delete(copy);
        }
    }

    private static void Delete(string copy)
    {
        if (Directory.Exists(copy))
        {
            Directory.Delete(copy, recursive: true);
        }
    }

    /// <summary>Keeps a member from being started on the directory meanwhile.</summary>
    private static IDisposable Lock(string dataDir)
    {
        if (!Directory.Exists(Path.Combine(dataDir, "member")))
        {
            throw new DirectoryNotFoundException($"{dataDir} holds no data");
        }

        try
        {
            return PhysicalDisk.Instance.Lock($"{dataDir}/member/lock");
        }
        catch (DiskLockedException running)
        {
            throw new IOException($"{running.Message}; stop the member first. For a snapshot, a member that runs is asked for one: etcdctl snapshot save", running);
        }
    }

    private static void Copy(string dataDir, string walDir, string copy)
    {
        var (member, target) = (Path.GetFullPath(Path.Combine(dataDir, "member")), Path.Combine(copy, "member"));
        var checkpoints = Path.Combine(member, "snap") is var snap && Directory.Exists(snap) ? Directory.GetFiles(snap) : [];
        var segments = Directory.Exists(walDir) ? Directory.GetFiles(walDir).Where(static path => !path.EndsWith(".spare", StringComparison.Ordinal) && !Path.GetFileName(path).Contains(WalDirectory.AsideSuffix, StringComparison.Ordinal)).ToArray() : [];
        if (!checkpoints.Concat(segments).Any(static path => Path.GetExtension(path) is ".db" or ".gz" or ".kvwal"))
        {
            throw new DirectoryNotFoundException($"{dataDir} holds neither a checkpoint nor a log in {walDir}");     // a member without data would found a cluster
        }

        Directory.CreateDirectory(Path.Combine(target, "snap"));
        Directory.CreateDirectory(Path.Combine(target, "wal"));
        foreach (var path in Directory.GetFiles(member, "kvactors-*"))
        {
            File.Copy(path, Path.Combine(target, Path.GetFileName(path)));
        }

        File.Delete(Path.Combine(target, ForcedCluster.FileName));
        foreach (var path in checkpoints)
        {
            File.CreateSymbolicLink(Path.Combine(target, "snap", Path.GetFileName(path)), path);
        }

        foreach (var path in segments)
        {
            File.Copy(path, Path.Combine(target, "wal", Path.GetFileName(path)));
        }
    }

    private static async Task<T> StartAsync<T>(KvServerOptions options, string copy, Func<KvNode, Task<T>> read)
    {
        using var sink = LogSink.Open(KvLogLevel.Warn, LogFormat.PlainPrompt, ["stderr"]);
        using (var error = StandardStream.Text(StandardStream.Error()))
        {
            await error.WriteLineAsync("A copy of the data is started as a member of its own. What it warns of is about that copy.").ConfigureAwait(false);
        }

        KvLoggerActor.Use(KvNode.SystemName, sink);
        try
        {
            var own = HoconOverlay.Text("kv.data-dir", copy) + "kv { wal-dir = \"\", cluster.force-new-cluster = true, peer.listen-urls = [], backup.directory = \"\" }\n";
            await using var node = await KvNode.StartAsync([own, options.HoconOverlay, KvLoggerActor.Hocon(KvLogLevel.Warn)], new NodeMetrics(new MetricsRegistry()), HostServices.Real).ConfigureAwait(false);
            var published = node.PublishAsync();
            if (await Task.WhenAny(published, node.Ended).ConfigureAwait(false) != published)
            {
                throw new InvalidDataException((await node.Ended.ConfigureAwait(false)).Reason);
            }

            return await published.ConfigureAwait(false) is var error and not KvError.None
                ? throw new InvalidDataException($"the data could not be read: {error}")
                : await read(node).ConfigureAwait(false);
        }
        finally
        {
            sink.Flush();
            KvLoggerActor.Forget(KvNode.SystemName);
        }
    }
}
