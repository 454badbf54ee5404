using System.Text.Json;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests a member without a quorum, such as the first of three to start.</summary>
[SystemTier(Suite.Core)]
public sealed class NoMajorityTests
{
    [Fact]
    public async Task The_first_of_three_opens_its_ports_and_says_what_it_waits_for()
    {
        var (metrics, absent) = ($"http://127.0.0.1:{FreePorts.Next()}", $"http://127.0.0.1:{FreePorts.Next()}");
        await using var server = KvServer.Prepare("a");
        server.UseFlags(
            $"--initial-cluster=a={server.PeerUrl},b={absent},c=http://none.invalid:2380",
            $"--listen-metrics-urls={metrics}", "--experimental-wait-cluster-ready-timeout=10ms");
        await server.LaunchAsync();                            // it reports ready, so a service manager does not time it out
        using var http = new HttpClient();
        foreach (var pages in (string[])[metrics, server.Url])
        {
            Assert.Contains("\netcd_server_has_leader 0\n", await http.GetStringAsync(new Uri($"{pages}/metrics")), StringComparison.Ordinal);
            using var health = await http.GetAsync(new Uri($"{pages}/health"));
            Assert.Equal("""{"health":"false","reason":"RAFT NO LEADER"}""", (await health.Content.ReadAsStringAsync()).TrimEnd());
            Assert.Equal("ok\n", await http.GetStringAsync(new Uri($"{pages}/livez")));
        }

        using var channel = GrpcChannel.ForAddress(server.Url);
        var status = await new Maintenance.MaintenanceClient(channel).StatusAsync(new StatusRequest());
        Assert.Equal((0UL, "etcdserver: no leader"), (status.Leader, Assert.Single(status.Errors)));
        await server.LogHasAsync("connect: connection refused");
        await server.LogHasAsync("dial tcp: lookup none.invalid");
        var lines = server.Log.Split('\n').Select(static line => JsonElement.Parse(line)).ToList();
        Assert.Contains(lines, static line => line.GetProperty("msg").GetString() == "timed out waiting for the ready notification");
        var unreachable = lines.First(static line => line.GetProperty("msg").GetString() == "prober detected unhealthy status");
        Assert.Matches("^[0-9a-f]{8,16}$", unreachable.GetProperty("remote-peer-id").GetString());
        Assert.All(lines, static line => Assert.Matches(@"^[\w.]+(:\d+)?$", line.GetProperty("caller").GetString()));
    }
}
