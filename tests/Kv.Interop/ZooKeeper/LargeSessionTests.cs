using System.Text.Json.Nodes;
using Kv.Testing;
using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>Tests three members that end a session with many ephemeral nodes, which is a single entry of the log.</summary>
[SystemTier(Suite.Timing, RunsAlone = true)]
public sealed class LargeSessionTests
{
    private const int Nodes = 100_000, NodesPerMulti = 1000, Ephemeral = 1;

    [Fact]
    public async Task The_end_of_a_session_with_100000_nodes_causes_no_election_and_ends_no_other_session()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(members: 3);
        using var owner = await ConnectAsync(cluster.Ports[0]);
        for (var first = 0; first < Nodes; first += NodesPerMulti)
        {
            var creates = Enumerable.Range(first, NodesPerMulti).Select(static node => new Request(Opcode.Create, $"/n{node}", "", Acl.Open, Ephemeral));
            await CallAsync(owner, Request.Multi([.. creates]));
        }

        using var other = await ConnectAsync(cluster.Ports[1]);
        var before = await CountNodesAsync(other);
        var terms = await TermsAsync(cluster);

        await CallAsync(owner, new Request(Opcode.CloseSession));

        Assert.Equal(before - Nodes, await CountNodesAsync(other));
        Assert.Equal(terms, await TermsAsync(cluster));
    }

    private static async Task<WireConnection> ConnectAsync(int port)
    {
        var connection = await WireConnection.OpenAsync(port);
        await connection.SendAsync(Wire.Frame(0, 0L, 40_000, 0L, new byte[16]));
        Assert.NotNull(await connection.ReceiveAsync());
        return connection;
    }

    /// <summary>Sends a request that must succeed, and returns the body of its reply.</summary>
    private static async Task<Wire> CallAsync(WireConnection connection, Request request)
    {
        await connection.SendAsync(request.Frame(xid: 1));
        var reply = Assert.IsType<Wire>(await connection.ReceiveAsync());
        Assert.Equal(1, reply.ReadInt());
        reply.ReadLong();
        Assert.Equal(0, reply.ReadInt());
        return reply;
    }

    private static async Task<int> CountNodesAsync(WireConnection connection)
    {
        await CallAsync(connection, new Request(Opcode.Sync, "/"));
        var reply = await CallAsync(connection, new Request(Opcode.GetAllChildrenNumber, "/"));
        return reply.ReadInt();
    }

    /// <summary>Returns the term of each member, once it has applied all writes.</summary>
    private static async Task<string?[]> TermsAsync(ZooKeeperApiCluster cluster)
    {
        using var http = new HttpClient();
        return await Task.WhenAll(cluster.Urls.Select(async url =>
        {
            using var range = new StringContent("""{"key": "AA=="}""");
            using var response = await http.PostAsync(new Uri($"{url}/v3/kv/range"), range);
            var answer = JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!;
            return (string?)answer["header"]!["raft_term"];
        }));
    }
}
