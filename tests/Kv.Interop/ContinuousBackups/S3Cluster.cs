using System.Globalization;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Interop.ContinuousBackups;

/// <summary>Real members with an encrypted continuous backup in an S3 server of their own.</summary>
internal sealed class S3Cluster : IAsyncDisposable
{
    public const string Location = $"s3://{S3Server.Bucket}/site/kv";

    private static readonly Dictionary<string, string> _version3 = new() { ["ETCDCTL_API"] = "3" };
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private S3Cluster(S3Server s3, int members)
    {
        S3 = s3;
        Members = new ProcessCluster(members, configure: member => member.Launcher = s3.Launcher);
    }

    public S3Server S3 { get; }

    public ProcessCluster Members { get; }

    /// <summary>A folder that is removed with the cluster.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("kv-s3-cluster-").FullName;

    private string KeyFlag => $"--backup-key-file={Folder}/keys";

    private string[] Flags => [$"--initial-cluster={Members.InitialCluster}", $"--backup-to={Location}", KeyFlag, $"--hocon={Folder}/kv.conf"];

    /// <summary>Starts the S3 server and the members, and waits for the first base.</summary>
    public static async Task<S3Cluster> StartAsync(int members, string hocon = "")
    {
        var cluster = new S3Cluster(await S3Server.StartAsync(), members);
        try
        {
            await File.WriteAllTextAsync($"{cluster.Folder}/keys", new string('7', 64));
            await File.WriteAllTextAsync($"{cluster.Folder}/kv.conf", $"kv.auth.bcrypt-cost = 4\n{hocon}");
            await cluster.LaunchAsync();
            await cluster.UntilAsync("a base", async () => (await cluster.MetricAsync("newest_write_timestamp_seconds")).Max() > 0);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts all members, with more flags for this start.</summary>
    public Task LaunchAsync(params string[] flags) => Task.WhenAll(Members.Select(member =>
    {
        member.UseFlags([.. Flags, .. flags]);
        return member.LaunchAsync();
    }));

    /// <summary>Kills all members with SIGKILL, and deletes their data.</summary>
    public async Task DestroyAsync()
    {
        await Members.KillAsync();
        foreach (var member in Members)
        {
            Directory.Delete(member.DataDir, recursive: true);
        }
    }

    /// <summary>Returns the arguments of <c>env</c> that run <c>kvactors backups</c> on the bucket.</summary>
    public string[] BackupsCommand(params string[] flags) => [.. S3.Launcher[1..], KvServer.Host, KvServer.Assembly(), "backups", Location, KeyFlag, .. flags];

    public Task<CommandResult> BackupsAsync(params string[] flags) => Command.RunAsync("env", BackupsCommand(flags));

    /// <summary>Runs <c>kvactors recover</c> for every stopped member.</summary>
    public Task RecoverAsync(string point) => Task.WhenAll(Members.Select(async member => (await Command.RunAsync(
        KvServer.Host,
        [
            KvServer.Assembly(), "recover", "--yes", $"--name={member.Name}", $"--data-dir={member.DataDir}", $"--initial-advertise-peer-urls={member.PeerUrl}",
            $"--restore-from={Location}", $"--restore-to={point}", .. Flags,
        ],
        variables: S3.Variables)).Succeeded()));

    /// <summary>Runs etcdctl with the endpoints of all members.</summary>
    public Task<CommandResult> TryCtlAsync(string[] arguments, string? input = null) => Command.RunAsync(
        "etcdctl", [$"--endpoints={string.Join(',', Members.Select(static member => member.Endpoint))}", .. arguments], input, _version3);

    public async Task<string> CtlAsync(params string[] arguments) => (await TryCtlAsync(arguments)).Succeeded();

    /// <summary>Reads a metric of the continuous backup from some members, by default from all.</summary>
    /// <param name="name">The name after <c>kvactors_continuous_backup_</c>.</param>
    public Task<double[]> MetricAsync(string name, IEnumerable<KvServer>? members = null) => Task.WhenAll((members ?? Members).Select(async member =>
    {
        var line = (await _http.GetStringAsync($"{member.Url}/metrics")).Split('\n')
            .Single(line => line.StartsWith($"kvactors_continuous_backup_{name} ", StringComparison.Ordinal));
        return double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }));

    /// <summary>Waits until one of some members uploads, and returns it.</summary>
    public async Task<KvServer> NextUploaderAsync(IReadOnlyList<KvServer> members)
    {
        var (before, found) = (await MetricAsync("uploaded_bytes_total", members), -1);
        await UntilAsync("an upload", async () =>
        {
            found = (await MetricAsync("uploaded_bytes_total", members)).Zip(before).ToList().FindIndex(static bytes => bytes.First > bytes.Second);
            return found >= 0;
        });
        return members[found];
    }

    /// <summary>Waits until every member can use the bucket, and has seen all its writes there.</summary>
    public Task UploadedAsync() =>
        UntilAsync("the last write in the bucket", async () => (await MetricAsync("lag_seconds")).Max() + (await MetricAsync("failing")).Max() == 0);

    public Task UntilAsync(string wanted, Func<Task<bool>> isSo) => Eventually.HoldsAsync(isSo, () => Members.LogTails(200), wanted);

    public async ValueTask DisposeAsync()
    {
        await Members.DisposeAsync();
        await S3.DisposeAsync();
        _http.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
