using System.Text.Json;
using Kv.Testing;
using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>The parts of ZooKeeper's API that an operator sets up, and that ZooKeeper's own server cannot be compared with.</summary>
[SystemTier(Suite.Core)]
public sealed class ZooKeeperOperationTests
{
    private const int Create = 1, GetData = 4, Ping = 11, Auth = 100;
    private const int PingXid = -2;
    private const string Login = "admin:top-secret";

    [Fact]
    public async Task Only_verified_clients_are_served_and_their_writes_are_audited_without_secrets()
    {
        var folder = Directory.CreateTempSubdirectory("kv-zookeeper-audit");
        try
        {
            var path = Path.Combine(folder.FullName, "audit.log");
            var settings = $"require-authentication = on\nsuper-digest = \"{Acl.Digest(Login)}\"";
            await using var cluster = await ZooKeeperApiCluster.StartAsync(settings: settings, flags: $"--audit-log-path={path}");
            using var stranger = await ConnectAsync(cluster);
            using var admin = await ConnectAsync(cluster);

            Assert.Equal(0, await CallAsync(stranger, Auth, 0, "digest", "admin:guess"));
            Assert.Equal(-124, await CallAsync(stranger, GetData, "/", false));
            Assert.Null(await stranger.ReceiveAsync());
            Assert.Equal(0, await CallAsync(admin, Auth, 0, "digest", Login));
            Assert.Equal(0, await CallAsync(admin, Create, "/job-", "private data", Acl.Open, 2));
            Assert.Equal(-101, await CallAsync(admin, Create, "/a\"\n/b", "", Acl.Open, 0));

            var text = "";
            await Eventually.HoldsAsync(async () => (text = await File.ReadAllTextAsync(path)).Contains("NoNode", StringComparison.Ordinal), () => text);
            var lines = text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonElement.Parse(line)).ToList();
            Assert.Equal(
                [("super digest:admin", "/job-0000000000"), ("super digest:admin", "/a\"\n/b")],
                lines.Where(static line => line.GetProperty("action").GetString() == "zookeeper-create")
                    .Select(static line => (line.GetProperty("user").GetString(), line.GetProperty("path").GetString())));
            Assert.All(["secret", "private", Acl.Digest(Login)], secret => Assert.DoesNotContain(secret, text, StringComparison.Ordinal));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>The client keeps sending pings, so its session does not expire. Only the limit on unread replies can end the connection.</summary>
    [Fact]
    public async Task A_client_that_never_reads_is_disconnected_while_others_are_served()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(settings: "four-letter-words = [mntr]");
        using var other = await ConnectAsync(cluster);
        Assert.Equal(0, await CallAsync(other, Create, "/large", new byte[1_000_000], Acl.Open, 0));
        using var stalled = await ConnectAsync(cluster, timeoutMilliseconds: 4000);

        await stalled.SendAsync([.. Enumerable.Range(1, 100).SelectMany(static xid => Wire.Frame(xid, GetData, "/large", false))]);
        await Eventually.HoldsAsync(IsDisconnectedAsync, () => cluster.Log);

        await Eventually.HoldsAsync(() => cluster.Log.Contains("the client does not read its replies", StringComparison.Ordinal), () => cluster.Log);
        Assert.Equal("ruok is not executed because it is not in the whitelist.\n", await WireConnection.AskAsync(cluster.Ports[0], "ruok"));

        async Task<bool> IsDisconnectedAsync()
        {
            await stalled.SendAsync(Wire.Frame(PingXid, Ping));
            Assert.Equal(0, await CallAsync(other, GetData, "/", false));
            var figures = await WireConnection.AskAsync(cluster.Ports[0], "mntr");
            return figures.Contains("zk_num_alive_connections\t1\n", StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_long_pipeline_is_answered_to_its_end_although_the_client_has_stopped_sending()
    {
        const int Requests = 20_000;
        await using var cluster = await ZooKeeperApiCluster.StartAsync();
        using var client = await ConnectAsync(cluster);
        var reading = Task.Run(async () =>
        {
            for (var xid = 1; xid <= Requests; xid++)
            {
                Assert.Equal(xid, (await client.ReceiveAsync())?.ReadInt());
            }
        }, TestContext.Current.CancellationToken);

        await client.SendAsync([.. Enumerable.Range(1, Requests).SelectMany(static xid =>
            xid % 5000 < 1500 ? Wire.Frame(xid, Create, "/n", "", Acl.Open, 2) : Wire.Frame(xid, GetData, "/", false))]);
        client.EndOutput();

        await reading;
    }

    private static async Task<WireConnection> ConnectAsync(ZooKeeperApiCluster cluster, int timeoutMilliseconds = 40_000)
    {
        var connection = await WireConnection.OpenAsync(cluster.Ports[0]);
        await connection.SendAsync(Wire.Frame(0, 0L, timeoutMilliseconds, 0L, new byte[16]));
        Assert.NotNull(await connection.ReceiveAsync());
        return connection;
    }

    /// <summary>Sends a request and returns the error code of its reply.</summary>
    private static async Task<int> CallAsync(WireConnection connection, int opcode, params object?[] fields)
    {
        await connection.SendAsync(Wire.Frame([1, opcode, .. fields]));
        var reply = Assert.IsType<Wire>(await connection.ReceiveAsync());
        Assert.Equal(1, reply.ReadInt());
        reply.ReadLong();
        return reply.ReadInt();
    }
}
