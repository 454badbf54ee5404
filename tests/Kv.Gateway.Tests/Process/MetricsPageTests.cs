using System.Globalization;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests that the metrics which common dashboards, alerts and agents read exist, and change when they should.</summary>
[SystemTier(Suite.Operations)]
public sealed partial class MetricsPageTests : IDisposable
{
    private readonly HttpClient _http = new();

    public void Dispose() => _http.Dispose();

    /// <summary>
    /// <c>etcd-3.5-metrics.txt</c> has the name, type and labels of every metric that three etcd 3.5.30 members exposed with
    /// <c>--metrics=extensive</c>.
    /// </summary>
    [Fact]
    public async Task Every_metric_that_etcd_shows_is_there_with_its_type_and_labels()
    {
        var expected = await File.ReadAllLinesAsync(Path.Combine(Repository.Root, "tests", "Kv.Gateway.Tests", "Process", "etcd-3.5-metrics.txt"));
        await using var servers = await ProcessCluster.StartAsync(3, "--metrics=extensive");
        await PutAsync(servers[0]);
        await _http.GetStringAsync($"http://{servers[0].Endpoint}/readyz");
        // The first pings between members are on their way when clients are served.
        await PageWhenAsync(servers[0], static page => page.Contains("etcd_network_peer_round_trip_time_seconds_count", StringComparison.Ordinal));
        var shown = Describe(await PageAsync(servers[0]));
        Assert.Equal([], expected.Except(shown).ToArray());
    }

    /// <summary>The inputs of etcd's own alerts: members down, no leader, failed proposals, failed calls, failed health checks.</summary>
    [Fact]
    public async Task Alerts_detect_a_member_that_is_down_and_a_lost_quorum()
    {
        await using var servers = await ProcessCluster.StartAsync(3);
        await PutAsync(servers[0]);
        var leader = servers[(await Task.WhenAll(servers.Select(PageAsync))).ToList().FindIndex(static page => Sum(page, "etcd_server_is_leader") == 1)];
        var down = servers.First(server => server != leader);
        Assert.Equal(0, Sum(await PageAsync(leader), "etcd_network_disconnected_peers_total"));

        await down.KillAsync();
        var before = Sum(await PageWhenAsync(leader, static page => Sum(page, "etcd_network_active_peers") == 1), "etcd_network_peer_sent_failures_total");
        // etcdMembersDown: rate(etcd_network_peer_sent_failures_total) > 0.01
        await PageWhenAsync(leader, page => Sum(page, "etcd_network_peer_sent_failures_total") > before + 1);
        Assert.Equal(1, Sum(await PageAsync(leader), "etcd_network_disconnected_peers_total"));
        await PutAsync(leader);
        Assert.Equal(0, Sum(await PageAsync(leader), "etcd_server_proposals_failed_total"));

        await servers.First(server => server != leader && server != down).KillAsync();
        await Assert.ThrowsAsync<RpcException>(() => PutAsync(leader));

        // A call is counted after its response is sent, which may be after the client has received it.
        await PageWhenAsync(leader, static page => Sum(page, "etcd_server_has_leader") == 0
            && Sum(page, "etcd_server_proposals_failed_total") >= 1
            && Sum(page, "grpc_server_handled_total", "grpc_method=\"Put\"", "grpc_code=\"(Unavailable|DeadlineExceeded)\"") >= 1);
        using var health = await _http.GetAsync($"http://{leader.Endpoint}/health");
        Assert.Equal(1, Sum(await PageAsync(leader), "etcd_server_health_failures"));
    }

    private static async Task PutAsync(KvServer server)
    {
        using var channel = GrpcChannel.ForAddress($"http://{server.Endpoint}");
        var kv = new KV.KVClient(channel);
        await kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8("v") });
    }

    private Task<string> PageAsync(KvServer server) => _http.GetStringAsync($"http://{server.Endpoint}/metrics");

    private Task<string> PageWhenAsync(KvServer server, Func<string, bool> wanted) => Eventually.ReturnsAsync(() => PageAsync(server), wanted);

    /// <summary>All series of a metric whose labels match every pattern, added up.</summary>
    private static double Sum(string page, string name, params string[] labels) => page.Split('\n')
        .Where(line => Regex.IsMatch(line, $@"^{name}(\{{.*\}})? ") && labels.All(label => Regex.IsMatch(line, label)))
        .Sum(static line => double.Parse(line[(line.LastIndexOf(' ') + 1)..], CultureInfo.InvariantCulture));

    /// <summary>A line for each metric that has a series, as the file has them: <c>etcd_network_active_peers gauge Local Remote</c>.</summary>
    private static HashSet<string> Describe(string page)
    {
        var described = new HashSet<string>(StringComparer.Ordinal);
        var type = "";
        foreach (var line in page.Split('\n'))
        {
            if (line.StartsWith("# TYPE ", StringComparison.Ordinal))
            {
                type = line["# TYPE ".Length..];
            }
            else if (line.Length > 0 && line[0] != '#')
            {
                var labels = Label.Matches(line).Select(static label => label.Groups[1].Value)
                    .Where(static label => label is not ("le" or "quantile")).Order(StringComparer.Ordinal);
                described.Add(string.Join(' ', [type, .. labels]));
            }
        }

        return described;
    }

    [GeneratedRegex(@"(\w+)=""")]
    private static partial Regex Label { get; }
}
