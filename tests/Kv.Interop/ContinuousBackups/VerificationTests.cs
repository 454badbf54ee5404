using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Kv.Testing;
using Kv.Testing.Network;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ContinuousBackups;

/// <summary>Tests that real members notice different keys and archived objects, and what their requests cost.</summary>
[SystemTier(Suite.Operations)]
public sealed class VerificationTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Location = $"s3://{FakeBucket.Name}/kv";

    private static readonly Dictionary<string, string> _version3 = new() { ["ETCDCTL_API"] = "3" };
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private FakeBucket _bucket = null!;

    public async ValueTask InitializeAsync() => _bucket = await FakeBucket.StartAsync();

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _bucket.DisposeAsync();
    }

    [InteropFact("etcdctl")]
    public async Task Members_with_different_keys_say_so_until_they_have_the_same_file()
    {
        await using var cluster = new ProcessCluster(3);
        foreach (var (index, member) in cluster.Index())
        {
            await File.WriteAllTextAsync($"{member.Scratch}/keys", KeyOf(index));
        }

        await LaunchAsync(cluster, "", static member => [$"--backup-key-file={member.Scratch}/keys"]);

        await UntilAllAsync(cluster, "disagreeing_members", 2);
        await Task.WhenAll(cluster.Select(static member => member.LogHasAsync("members disagree about the continuous backup")));
        foreach (var member in cluster)
        {
            await File.WriteAllLinesAsync($"{member.Scratch}/keys.new", [KeyOf(0), KeyOf(1), KeyOf(2)]);
            File.Move($"{member.Scratch}/keys.new", $"{member.Scratch}/keys", overwrite: true);
        }

        await PutAsync(cluster[0]);
        await UntilAllAsync(cluster, "disagreeing_members", 0);

        static string KeyOf(int index) => new((char)('a' + index), 64);
    }

    [InteropFact("etcdctl")]
    public async Task Archived_objects_are_named_by_the_listing_and_uploaded_again_by_the_member()
    {
        await using var cluster = new ProcessCluster(1);
        await LaunchAsync(cluster, "kv.backup.continuous { upload-interval = 100ms, base-interval = 1s }");
        await PutAsync(cluster[0]);
        await Eventually.HoldsAsync(() => _bucket.Objects.Keys.Any(static key => key.Contains(".kvseg.", StringComparison.Ordinal)));
        await UntilAllAsync(cluster, "verified_revision", 2);
        await cluster[0].TerminateAsync();
        Assert.Contains("has verified: revision 2 ", (await BackupsAsync()).Succeeded(), StringComparison.Ordinal);

        _bucket.Objects.Keys.ToList().ForEach(_bucket.Archive);
        var archived = await BackupsAsync();
        Assert.Equal(1, archived.ExitCode);
        Assert.Contains("it is archived", archived.Output + archived.Error, StringComparison.Ordinal);
        Assert.DoesNotMatch("credentials|has verified:", archived.Output + archived.Error);

        await cluster[0].LaunchAsync();
        await cluster[0].LogHasAsync("the continuous backup was damaged, and has a new base");
        await UntilAllAsync(cluster, "verified_revision", 2);
        var exported = await BackupsAsync($"--export={cluster[0].Scratch}/latest.db");
        Assert.Contains("exported revision 2", exported.Succeeded(), StringComparison.Ordinal);
    }

    /// <summary>The count begins when every member has surveyed the first base, which takes about 20 listings for each.</summary>
    [InteropFact("etcdctl")]
    public async Task Three_busy_members_make_no_more_listings_than_uploads()
    {
        const int Uploads = 16;
        await using var cluster = new ProcessCluster(3);
        var clock = Stopwatch.StartNew();
        var requests = new ConcurrentQueue<string>();
        _bucket.Refuse = request =>
        {
            requests.Enqueue($"{clock.Elapsed} {request.Kind} {request.Key}");
            return null;
        };
        await LaunchAsync(cluster, "");
        await UntilAllAsync(cluster, "verified_revision", 1);
        await UntilAllAsync(cluster, "lag_seconds", 0);
        var listsBefore = _bucket.Count(BucketRequestKind.List);
        var putsBefore = _bucket.Count(BucketRequestKind.Put);

        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1));
        for (var seconds = 0; seconds < 4 * Uploads && _bucket.Count(BucketRequestKind.Put) < putsBefore + Uploads; seconds++)
        {
            await PutAsync(cluster[seconds % 3]);
            await pace.WaitForNextTickAsync(TestContext.Current.CancellationToken);
        }

        var lists = _bucket.Count(BucketRequestKind.List) - listsBefore;
        var puts = _bucket.Count(BucketRequestKind.Put) - putsBefore;
        output.WriteLine($"{lists} LIST and {puts} PUT requests, after the first {listsBefore} and {putsBefore}:\n{string.Join('\n', requests)}");
        Assert.InRange(lists, 0, puts);
    }

    private static async Task PutAsync(KvServer member) =>
        (await Command.RunAsync("etcdctl", [$"--endpoints={member.Endpoint}", "--command-timeout=30s", "put", "k", "v"], variables: _version3)).Succeeded();

    private Task LaunchAsync(ProcessCluster cluster, string hocon, Func<KvServer, string[]>? flags = null) => Task.WhenAll(cluster.Select(async member =>
    {
        await File.WriteAllTextAsync($"{member.Scratch}/kv.conf", hocon);
        member.Launcher = _bucket.Launcher;
        member.UseFlags(
            [$"--initial-cluster={cluster.InitialCluster}", $"--backup-to={Location}", $"--hocon={member.Scratch}/kv.conf", .. flags?.Invoke(member) ?? []]);
        await member.LaunchAsync();
    }));

    private Task<CommandResult> BackupsAsync(params string[] flags) =>
        Command.RunAsync("env", [.. _bucket.Launcher[1..], KvServer.Host, KvServer.Assembly(), "backups", Location, .. flags]);

    private Task UntilAllAsync(ProcessCluster cluster, string metric, int value)
    {
        var line = string.Create(CultureInfo.InvariantCulture, $"\nkvactors_continuous_backup_{metric} {value}\n");
        return Eventually.HoldsAsync(
            async () =>
            {
                var pages = await Task.WhenAll(cluster.Select(member => _http.GetStringAsync($"{member.Url}/metrics")));
                return pages.All(page => page.Contains(line, StringComparison.Ordinal));
            },
            () => cluster.LogTails(40),
            line.Trim());
    }
}
