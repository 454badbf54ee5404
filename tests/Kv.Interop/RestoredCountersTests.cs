using System.Globalization;
using System.Text.Json.Nodes;
using Etcdserverpb;
using Kv.Interop.SmallMachines;
using Kv.Interop.Tenants;
using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests the counters that the clients of each protocol remember, and compare with later ones.</summary>
[SystemTier(Suite.Operations)]
public sealed class RestoredCountersTests
{
    private readonly int _consulPort = FreePorts.Next();
    private readonly int _zooKeeperPort = FreePorts.Next();

    [InteropFact("etcdctl")]
    public async Task No_counter_falls_in_a_restore_a_put_back_or_a_recovery()
    {
        await using var server = await KvServer.StartAsync(
            "--enable-v2", "--enable-consul", $"--listen-consul-urls=http://127.0.0.1:{_consulPort}", $"--listen-consul-dns=127.0.0.1:{FreePorts.Next()}",
            "--enable-zookeeper", $"--listen-zookeeper-urls=http://127.0.0.1:{_zooKeeperPort}");
        await WriteAsync(server);
        await server.SaveAndRestartAsync();
        await WriteAsync(server);
        var seen = await ReadCountersAsync(server);

        // The index of a single key is that of its last write, as in Consul. It falls, and that ends the client's blocking query.
        var key = $"http://127.0.0.1:{_consulPort}/v1/kv/key";
        var undone = await ReadIndexAsync(key, "X-Consul-Index");
        await server.RestoreAsync(losesData: false);
        Assert.InRange(await ReadIndexAsync($"{key}?index={undone}&wait=10m", "X-Consul-Index"), 1, undone - 1);
        await CheckAsync("restore");

        await server.KillAsync();
        await server.RecoverAsync("--put-back");
        await server.RecoverAsync();
        await server.LaunchAsync();
        await CheckAsync("put-back and recovery");

        await server.RestoreAsync();
        await CheckAsync("restore on an empty volume");

        async Task CheckAsync(string step)
        {
            var counters = await ReadCountersAsync(server);
            Assert.All(counters, counter => Assert.True(counter.Value >= seen[counter.Key], $"before the {step}, it was {seen[counter.Key]}"));
            await WriteAsync(server);
            seen = await ReadCountersAsync(server);
        }
    }

    [InteropFact("etcdctl")]
    public async Task A_holder_in_the_backup_does_not_take_its_lock_again_with_the_old_token()
    {
        await using var server = await KvServer.StartAsync(
            "--enable-consul", $"--listen-consul-urls=http://127.0.0.1:{_consulPort}", $"--listen-consul-dns=127.0.0.1:{FreePorts.Next()}");
        using var http = new HttpClient();
        var consul = $"http://127.0.0.1:{_consulPort}/v1";
        var session = JsonNode.Parse(await SendAsync(HttpMethod.Put, $"{consul}/session/create", """{"TTL":"600s"}"""))!["ID"];
        await SendAsync(HttpMethod.Post, $"{server.Url}/v3/lease/grant", """{"TTL":600,"ID":77}""");
        Assert.Equal(1, await AcquireAsync());
        Assert.Contains("\"key\"", await LockAsync(), StringComparison.Ordinal);
        await server.SaveAndRestartAsync();

        await server.RestoreAsync();

        var token = await AcquireAsync();
        Assert.InRange(token, 1_000_000, long.MaxValue);
        Assert.Equal(token, await AcquireAsync());
        Assert.Contains("lease not found", await LockAsync(), StringComparison.Ordinal);

        Task<string> LockAsync() => SendAsync(HttpMethod.Post, $"{server.Url}/v3/lock/lock", """{"name":"bQ==","lease":77}""");

        async Task<long> AcquireAsync()
        {
            Assert.Equal("true", (await SendAsync(HttpMethod.Put, $"{consul}/kv/lock?acquire={session}", "")).Trim());
            return (long)JsonNode.Parse(await SendAsync(HttpMethod.Get, $"{consul}/kv/lock", ""))![0]!["LockIndex"]!;
        }

        async Task<string> SendAsync(HttpMethod method, string url, string body)
        {
            using var request = new HttpRequestMessage(method, url) { Content = body.Length > 0 ? new StringContent(body) : null };
            using var response = await http.SendAsync(request);
            return await response.Content.ReadAsStringAsync();
        }
    }

    private static async Task<long> ReadIndexAsync(string url, string header)
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync(new Uri(url));
        return long.Parse(response.Headers.GetValues(header).Single(), CultureInfo.InvariantCulture);
    }

    private async Task WriteAsync(KvServer server)
    {
        using var http = new HttpClient();
        var consul = $"http://127.0.0.1:{_consulPort}/v1";
        var body = $$"""{"Name":"{{Guid.NewGuid()}}"}""";
        foreach (var url in new[] { $"{consul}/kv/key", $"{consul}/session/create", $"{consul}/agent/service/register", $"{server.Url}/v2/keys/key" })
        {
            using var response = await http.PutAsync(new Uri(url), new StringContent(body));
            response.EnsureSuccessStatusCode();
        }

        using var session = await TreeSession.OpenAsync(_zooKeeperPort);
        Assert.Equal([0], await session.CallAsync(TreeSession.Create($"/{Guid.NewGuid()}")));
    }

    private async Task<Dictionary<string, long>> ReadCountersAsync(KvServer server)
    {
        using var client = new StoreClient(server);
        var range = await client.Keys.RangeAsync(new RangeRequest { Key = StoreClient.First });
        var zooKeeper = await new WordClient(_zooKeeperPort).FieldsAsync("srvr");
        var counters = new Dictionary<string, long>
        {
            ["term"] = (long)range.Header.RaftTerm,
            ["revision"] = range.Header.Revision,
            ["zxid"] = Convert.ToInt64(zooKeeper["Zxid"], fromBase: 16),
            ["v2 index"] = await ReadIndexAsync($"{server.Url}/v2/keys/key", "X-Etcd-Index"),
            ["v2 term"] = await ReadIndexAsync($"{server.Url}/v2/keys/key", "X-Raft-Term"),
        };
        foreach (var query in new[] { "kv/?recurse", "session/list", "catalog/services", "health/state/any" })
        {
            counters[query] = await ReadIndexAsync($"http://127.0.0.1:{_consulPort}/v1/{query}", "X-Consul-Index");
        }

        return counters;
    }
}
