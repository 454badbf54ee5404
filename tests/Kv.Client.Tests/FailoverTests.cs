using System.Net;
using System.Net.Sockets;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests;

[SystemTier(Suite.Core)]
public sealed class FailoverTests(SharedServers servers)
{
    [Theory, EachServer]
    public async Task An_endpoint_without_a_server_is_skipped_for_reads_and_writes(ServerKind kind)
    {
        var url = await servers.UrlAsync(kind);
        for (var i = 0; i < 4; i++)                              // the first endpoint is drawn at random
        {
            await using var kv = new KvClient($"http://127.0.0.1:{FreePorts.Next()}", url);
            await kv.PutAsync("failover", "v");
            Assert.NotNull(await kv.GetAsync("failover"));
        }
    }

    [Fact]
    public async Task When_no_endpoint_answers_the_error_lists_the_endpoints_and_the_outcome_of_the_write()
    {
        var address = $"127.0.0.1:{FreePorts.Next()}";
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [address], Timeout = TimeSpan.FromSeconds(1) });
        var failure = await Assert.ThrowsAsync<KvUnavailableException>(() => kv.PutAsync("k", "v"));
        Assert.False(failure.MayBeApplied);
        Assert.Matches($"^Put had no answer within .* s from {address}: Connection refused", failure.Message);
    }

    [Fact]
    public async Task When_the_last_attempt_times_out_the_error_also_names_the_failure_before_it()
    {
        const int Closed = 4;                                    // two attempts, and the probes of their scheme
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [$"{listener.LocalEndpoint}"], Timeout = TimeSpan.FromSeconds(10) });

        var read = kv.GetAsync("k");
        for (var i = 0; i < Closed; i++)
        {
            using var connection = await listener.AcceptSocketAsync().WaitAsync(TimeSpan.FromMinutes(1));
        }

        var failure = await Assert.ThrowsAsync<KvUnavailableException>(() => read);
        Assert.Matches("no answer in time. An earlier attempt failed: .", failure.Message);
    }

    [Fact]
    public async Task Clients_continue_when_the_cluster_loses_a_member()
    {
        await using var members = await ProcessCluster.StartAsync(3);
        await using var kv = new KvClient([.. members.Select(static member => member.Url)]);
        await using var lease = await kv.GrantLeaseAsync(TimeSpan.FromSeconds(20));
        var from = await kv.PutAsync("k", "0", lease);
        await using var watch = kv.WatchAsync("k", new KvWatchOptions { FromRevision = from + 1 }).GetAsyncEnumerator();
        for (var i = 0; i < members.Count; i++)              // each member in turn, including the one that the client uses
        {
            var next = watch.MoveNextAsync().AsTask();
            await members[i].KillAsync();
            await PutAsync(kv, $"{i + 1}", lease);
            Assert.True(await next.WaitAsync(TimeSpan.FromMinutes(1)));
            Assert.Equal($"{i + 1}", watch.Current.Value.ToString());
            await members[i].LaunchAsync();
        }

        Assert.True(lease.IsHeld);
        var status = await kv.Maintenance.GetStatusAsync();
        var successor = (await kv.Cluster.ListMembersAsync()).First(member => member.Id != status.LeaderId);
        await kv.Cluster.MoveLeaderAsync(successor.Id);
        Assert.Equal(successor.Id, (await kv.Maintenance.GetStatusAsync(successor.ClientUrls[0])).LeaderId);
        Assert.Equal("3", (await kv.GetAsync("k"))!.Value.ToString());
    }

    /// <summary>Writes as a careful caller does: retries only if the value is missing.</summary>
    private static async Task PutAsync(KvClient kv, string value, KvLease lease)
    {
        while (true)
        {
            try
            {
                if ((await kv.GetAsync("k"))?.Value != value)
                {
                    await kv.PutAsync("k", value, lease);
                }

                return;
            }
            catch (KvUnavailableException failure)
            {
                TestContext.Current.TestOutputHelper?.WriteLine(failure.Message);
            }
        }
    }
}
