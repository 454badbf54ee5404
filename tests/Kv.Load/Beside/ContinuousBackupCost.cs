using System.Diagnostics;
using Kv.Actors.Settings;
using Kv.Load.Servers;
using Kv.Load.Workloads;
using Kv.Testing.Processes;
using static System.FormattableString;

namespace Kv.Load.Beside;

/// <summary>Measures what a continuous backup to SeaweedFS costs, and how long a restore from it takes. Values are random, so they do not compress.</summary>
/// <param name="Kind">The server.</param>
/// <param name="DataRoot">The parent of the servers' folders.</param>
internal sealed record ContinuousBackupCost(ServerKind Kind, string DataRoot)
{
    private const int Clients = 1000, KeyBytes = 14;
    private const string Metrics = "kvactors_continuous_backup_";
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(10);

    /// <summary>Lets clients update 100,000 keys, alternately on a cluster with a backup and on one without, and prints the table.</summary>
    /// <param name="rounds">Number of measured runs on each, after one warm-up run.</param>
    /// <param name="toDirectory">Whether the backup goes to a directory, so that no S3 server shares the processors.</param>
    public async Task CompareWritesAsync(int rounds, TimeSpan time, int members, bool toDirectory)
    {
        const int ValueBytes = 256;
        await using var bucket = toDirectory ? null : await S3Server.StartAsync();
        var folder = Directory.CreateDirectory(Path.Combine(DataRoot, $"kv-load-backup-{Guid.NewGuid():N}"));
        try
        {
            var compacting = Kind with { Arguments = [.. Kind.Arguments, "--auto-compaction-retention=5s"] };
            var backedUp = With(compacting, bucket, $"--backup-to={(toDirectory ? folder.FullName : $"s3://{S3Server.Bucket}/load")}");
            using var with = await StartedServer.StartAsync(backedUp, DataRoot, members);
            using var without = await StartedServer.StartAsync(compacting, DataRoot, members);
            var (runs, puts) = (new List<(Run With, Run Without)>(), 0L);
            for (var round = 0; round <= rounds; round++)
            {
                var on = await PutAsync(with, keys: 100_000, ValueBytes, time);
                await UploadedAsync(with);
                var off = await PutAsync(without, keys: 100_000, ValueBytes, time);
                await Console.Error.WriteLineAsync(Invariant($"  round {round}/{rounds}: {on.Rate:0} puts/s with, {off.Rate:0} without"));
                runs.Add((on, off));
                puts += on.Puts;
            }

            await StoredValues.CheckAsync(with);
            await StoredValues.CheckAsync(without);
            Console.WriteLine($"| {Clients} clients, medians of {rounds} rounds | with a backup | without | ratio |\n|---|---|---|---|");
            Print("puts a second", static run => run.Rate);
            Print("CPU time of the members per put, ns", static run => 1e9 * run.CpuSeconds / run.Puts);
            var written = puts * (double)(KeyBytes + ValueBytes);
            var uploaded = await SumAsync(with, "uploaded_bytes_total");
            Console.WriteLine(Invariant($"| MB uploaded; MB of keys and values | {uploaded / 1e6:0} | {written / 1e6:0} | {uploaded / written:0.00}× |"));
            Console.WriteLine(Invariant($"| gaps | {await SumAsync(with, "gaps_total")} | | |"));

            void Print(string figure, Func<Run, double> of)
            {
                var measured = runs.Skip(1).ToList();
                var (a, b) = (Table.Median(measured.Select(run => of(run.With))), Table.Median(measured.Select(run => of(run.Without))));
                Console.WriteLine(Invariant($"| {figure} | {a:0} | {b:0} | {Table.Median(measured.Select(run => of(run.With) / of(run.Without))):0.00}× |"));
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Restores keys of 1 KiB and 100,000 later changes on one member, and the keys alone with etcd's tools, and prints the times.</summary>
    public async Task CompareRestoreAsync(int keys)
    {
        await using var bucket = await S3Server.StartAsync();
        var folder = Directory.CreateDirectory(Path.Combine(DataRoot, $"kv-load-backup-{Guid.NewGuid():N}"));
        try
        {
            var (settings, snapshot, url) = ($"{folder}/settings.conf", $"{folder}/snapshot.db", $"s3://{S3Server.Bucket}/load");
            await File.WriteAllTextAsync(settings, "kv.backup.continuous.to = \"\"");
            using var ours = (ServerProcess)await StartedServer.StartAsync(With(Kind, bucket, $"--hocon={settings}"), DataRoot, members: 1);
            await PutAsync(ours, keys, valueBytes: 1024, _patience, limit: keys);
            (await Command.RunAsync("etcdctl", [$"--endpoints={ours.Client}", "snapshot", "save", snapshot], limit: _patience)).Succeeded();

            await File.WriteAllTextAsync(settings, $"kv.backup.continuous.to = {HoconText.Quote(url)}");
            await ours.RelaunchAsync(empty: false);
            await ours.WaitReadyAsync();
            await UploadedAsync(ours);
            await PutAsync(ours, keys, valueBytes: 1024, _patience, limit: 100_000);
            await UploadedAsync(ours);
            await ours.KillAsync();
            await File.WriteAllTextAsync(settings, $"kv.cluster.restore-from = {HoconText.Quote(url)}");
            await Command.RunAsync("sync", [], limit: _patience);
            ours.Relaunch(empty: true);
            var restored = await ServingAsync(ours, keys);
            await StoredValues.CheckAsync(ours);
            await ours.KillAsync();

            using var etcd = (ServerProcess)await StartedServer.StartAsync(ServerKind.Etcd, DataRoot, members: 1);
            await etcd.KillAsync();
            Directory.Delete($"{etcd.Folder}/data", recursive: true);
            await Command.RunAsync("sync", [], limit: _patience);
            var began = Stopwatch.GetTimestamp();
            var peer = etcd.Server.PeerUrl;
            string[] flags = [$"--data-dir={etcd.Folder}/data", $"--initial-cluster=default={peer}", $"--initial-advertise-peer-urls={peer}"];
            (await Command.RunAsync("etcdutl", ["snapshot", "restore", snapshot, .. flags], limit: _patience)).Succeeded();
            var tool = Stopwatch.GetElapsedTime(began).TotalSeconds;
            etcd.Relaunch(empty: false);
            var start = await ServingAsync(etcd, keys);
            await StoredValues.CheckAsync(etcd);
            Console.WriteLine("| keys | KvActors, until it serves | etcdutl snapshot restore | etcd's start | ratio |\n|---|---|---|---|---|");
            Console.WriteLine(Invariant($"| {keys} | {restored:0.0} s | {tool:0.0} s | {start:0.0} s | {restored / (tool + start):0.00}× |"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static ServerKind With(ServerKind kind, S3Server? bucket, string flag) => bucket is null
        ? kind with { Arguments = [.. kind.Arguments, flag] }
        : kind with
        {
            Launcher = [.. bucket.Launcher, $"AWS_ENDPOINT_URL_S3={bucket.DirectUrl}"],
            Arguments = [.. kind.Arguments, flag],
        };

    private static async Task<Run> PutAsync(Target server, int keys, int valueBytes, TimeSpan time, long limit = long.MaxValue)
    {
        using var connections = await Connections.OpenAsync(server, Clients / 10);
        var loop = new ClosedLoop("/etcdserverpb.KV/Put", (i, scratch) => KvWorkloads.MakePut(scratch, "put/", i % keys, valueBytes), maxBytes: 2 * valueBytes);
        var cpu = server.CpuSeconds();
        var (took, each) = await loop.RunAsync(connections, Clients, time, limit);
        loop.ThrowIfFailed(server);
        return new Run(each.Count, each.Count / took.TotalSeconds, server.CpuSeconds() - cpu);
    }

    private static async Task<double> SumAsync(Target server, string metric) =>
        (await Task.WhenAll((server is ServerCluster cluster ? [.. cluster.Members] : new[] { server }).Select(member => member.MetricAsync(Metrics + metric))))
        .Sum();

    private static async Task UploadedAsync(Target server)
    {
        using var patience = new CancellationTokenSource(_patience);
        while (await SumAsync(server, "lag_seconds") > 0)
        {
            await Task.Delay(100, patience.Token);
        }
    }

    /// <summary>Returns the seconds from a server's start until it has answered a linearizable read of its last key.</summary>
    private static async Task<double> ServingAsync(ServerProcess server, int keys)
    {
        await server.WaitReadyAsync();
        string[] get = [$"--endpoints={server.Client}", "--dial-timeout=5m", "--command-timeout=5m", "get", "--keys-only", Invariant($"put/{keys - 1:d10}")];
        return (await Command.RunAsync("etcdctl", get, limit: _patience)).Succeeded().Contains("put/", StringComparison.Ordinal)
            ? server.SinceLaunch.TotalSeconds
            : throw new InvalidOperationException($"{server.Name} has not restored the keys:\n{server.Tail()}");
    }

    private sealed record Run(long Puts, double Rate, double CpuSeconds);
}
