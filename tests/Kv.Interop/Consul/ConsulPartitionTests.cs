using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Consul;

/// <summary>Tests what Consul's API reports about a member that is cut off from the others.</summary>
[SystemTier(Suite.Core)]
public sealed class ConsulPartitionTests : IDisposable
{
    private const string Health = "operator/autopilot/health", ReadTxn = """[{"KV": {"Verb": "get", "Key": "k"}}]""";

    private readonly HttpClient _http = new() { Timeout = Eventually.Limit };
    private readonly Dictionary<string, string> _urls = [];

    public void Dispose() => _http.Dispose();

    [Theory(Timeout = 300_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_member_that_is_cut_off_reports_the_age_of_its_data_and_counts_as_unhealthy(bool isLeader)
    {
        await using var cluster = await new ProcessCluster(3, hasProxies: true, EnableConsul).StartAsync();
        var leader = await cluster.LeaderAsync();
        var lost = isLeader ? leader : cluster.First(member => member != leader);
        var other = cluster.First(member => member != lost);
        await Eventually.HoldsAsync(async () => (await SendAsync(other, "kv/k", "1")).Status == 200);
        await Eventually.HoldsAsync(async () => await SendAsync(lost, "kv/k") is { Status: 200, LastContactMs: 0 });
        var blocking = SendAsync(lost, "kv/k?index=999999&wait=20s");

        using (cluster.CutOff(lost))
        {
            await Eventually.HoldsAsync(async () => (await SendAsync(lost, "status/leader")).Body == "\"\"");
            var first = (await SendAsync(lost, "kv/k?stale")).LastContactMs ?? 0;
            var passed = Stopwatch.StartNew();
            Assert.True(first > 0, $"X-Consul-LastContact is {first} without a leader");

            var refused = await Task.WhenAll(SendAsync(lost, "kv/k?max_stale=1ms"), blocking);
            Assert.All(refused, static answer => Assert.Equal(500, answer.Status));
            var least = first + passed.ElapsedMilliseconds - 1;
            foreach (var path in (string[])["kv/k?stale", "kv/k?max_stale=1h", "kv/k?stale&index=999999&wait=1ms", "health/service/consul?stale"])
            {
                Assert.InRange((await SendAsync(lost, path)).LastContactMs ?? 0, least, 300_000);
            }

            var txn = await SendAsync(lost, "txn?stale", ReadTxn);
            Assert.InRange(txn.LastContactMs ?? 0, least, 300_000);
            Assert.InRange((long)JsonNode.Parse(txn.Body)!["LastContact"]! / 1_000_000, least, 300_000);
            await Eventually.HoldsAsync(async () => await HealthAsync(other) == $"429 0 {lost.Name}");
            Assert.Equal(429, (await SendAsync(lost, $"{Health}?stale")).Status);
        }

        await Eventually.HoldsAsync(async () => (await SendAsync(lost, "kv/k?stale")).LastContactMs < 1000);
        await Eventually.HoldsAsync(async () => await HealthAsync(other) == "200 1 ");
    }

    private void EnableConsul(KvServer member)
    {
        _urls[member.Name] = $"http://127.0.0.1:{FreePorts.Next()}";
        member.UseFlags("--enable-consul", $"--listen-consul-urls={_urls[member.Name]}", "--listen-consul-dns=");
    }

    /// <summary>Returns the status, the failure tolerance and the names of the unhealthy members.</summary>
    private async Task<string> HealthAsync(KvServer member)
    {
        var (status, body, _) = await SendAsync(member, $"{Health}?stale");
        var health = JsonNode.Parse(body)!;
        var unhealthy = health["Servers"]!.AsArray().Where(static server => !(bool)server!["Healthy"]!).Select(static server => (string)server!["Name"]!);
        return $"{status} {health["FailureTolerance"]} {string.Join(' ', unhealthy)}";
    }

    private async Task<(int Status, string Body, long? LastContactMs)> SendAsync(KvServer member, string path, string? body = null)
    {
        var url = new Uri($"{_urls[member.Name]}/v1/{path}");
        using var response = await (body is null ? _http.GetAsync(url) : _http.PutAsync(url, new StringContent(body)));
        long? age = response.Headers.TryGetValues("X-Consul-LastContact", out var values) ? long.Parse(values.Single(), CultureInfo.InvariantCulture) : null;
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync(), age);
    }
}
