using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests the JSON API with curl, and its locks and elections together with those of etcdctl.</summary>
[SystemTier(Suite.Core)]
public sealed class JsonTests : IAsyncLifetime
{
    private static readonly Dictionary<string, string> _api3 = new() { ["ETCDCTL_API"] = "3" };
    private KvServer _server = null!;

    /// <inheritdoc/>
    public async ValueTask InitializeAsync() => _server = await KvServer.StartAsync();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await _server.DisposeAsync();

    [InteropFact("curl")]
    public async Task The_commands_of_the_operations_page_work_as_described()
    {
        using var watch = Command.Start("curl", ["-sN", Url("watch"), "-d", """{"create_request":{"key":"Z3JlZXRpbmc="}}"""]);
        Assert.True((bool)JsonNode.Parse((await watch.StandardOutput.ReadLineAsync())!)!["result"]!["created"]!);
        Assert.Equal("2", (string)(await Curl("kv/put", """{"key":"Z3JlZXRpbmc=","value":"aGVsbG8="}"""))["header"]!["revision"]!);
        Assert.Equal("aGVsbG8=", (string)(await Curl("kv/range", """{"key":"Z3JlZXRpbmc="}"""))["kvs"]![0]!["value"]!);
        Assert.Equal("aGVsbG8=", (string)JsonNode.Parse((await watch.StandardOutput.ReadLineAsync())!)!["result"]!["events"]![0]!["kv"]!["value"]!);
        watch.Kill();
        await Curl("lease/grant", """{"ID":7,"TTL":60}""");
        Assert.Equal("am9iLzc=", (string)(await Curl("lock/lock", """{"name":"am9i","lease":7}"""))["key"]!);
        await Curl("lock/unlock", """{"key":"am9iLzc="}""");
    }

    [InteropFact("curl", "etcdctl")]
    public async Task Locks_of_etcdctl_and_of_the_service_share_one_queue()
    {
        await Curl("lease/grant", """{"ID":7,"TTL":600}""");
        await Curl("lease/grant", """{"ID":8,"TTL":600}""");
        await Curl("lock/lock", """{"name":"am9i","lease":7}""");
        using var second = Ctl("lock", "job");
        var secondKey = second.StandardOutput.ReadLineAsync();
        await Queued("job/", 2);
        var third = Curl("lock/lock", """{"name":"am9i","lease":8}""");
        await Queued("job/", 3);
        Assert.False(secondKey.IsCompleted || third.IsCompleted);

        await Curl("lock/unlock", """{"key":"am9iLzc="}""");
        Assert.StartsWith("job/", await secondKey, StringComparison.Ordinal);
        Assert.False(third.IsCompleted);
        (await Command.RunAsync("kill", ["-INT", $"{second.Id}"])).Succeeded();      // etcdctl releases its lock
        Assert.Equal("am9iLzg=", (string)(await third)["key"]!);
    }

    [InteropFact("curl", "etcdctl")]
    public async Task Candidates_of_etcdctl_and_of_the_service_follow_each_other_and_etcdctl_observes_both()
    {
        await Curl("lease/grant", """{"ID":7,"TTL":600}""");
        using var observer = Ctl("elect", "-l", "job");
        var leader = (await Curl("election/campaign", """{"name":"am9i","lease":7,"value":"YQ=="}"""))["leader"]!;
        Assert.Equal("job/7 a", await Observed());
        using var second = Ctl("elect", "job", "b");
        await Queued("job/", 2);
        await Curl("election/resign", $$"""{"leader":{{leader.ToJsonString()}}}""");
        var key = await second.StandardOutput.ReadLineAsync();
        Assert.Equal($"{key} b", await Observed());
        Assert.Equal("Yg==", (string)(await Curl("election/leader", """{"name":"am9i"}"""))["kv"]!["value"]!);
        observer.Kill();
        second.Kill();

        async Task<string> Observed() => $"{await observer.StandardOutput.ReadLineAsync()} {await observer.StandardOutput.ReadLineAsync()}";
    }

    private string Url(string path) => $"http://{_server.Endpoint}/v3/{path}";

    private Process Ctl(params string[] arguments) => Command.Start("etcdctl", ["--endpoints", _server.Endpoint, .. arguments], _api3);

    private async Task<JsonNode> Curl(string path, string json) =>
        JsonNode.Parse((await Command.RunAsync("curl", ["-sS", "--fail-with-body", Url(path), "-d", json])).Succeeded())!;

    /// <summary>Waits until a queue has the given number of entries, including the owner.</summary>
    private async Task Queued(string prefix, int count)
    {
        var patience = Stopwatch.StartNew();
        while ((await Command.RunAsync("etcdctl", ["--endpoints", _server.Endpoint, "get", "--prefix", "--keys-only", prefix], null, _api3)).Succeeded()
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Length != count)
        {
            Assert.True(patience.Elapsed < TimeSpan.FromMinutes(1), $"there are never {count} keys under {prefix}");
        }
    }
}
