using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Kv.Testing;
using Xunit;
using static Kv.Interop.ZooKeeper.WordClient;

namespace Kv.Interop.ZooKeeper;

/// <summary>Checks those values of the four-letter words that differ from server to server against the member's real state.</summary>
[SystemTier(Suite.Operations)]
public sealed class WordValueTests
{
    private static long Now => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    [Theory]
    [InlineData("")]
    [InlineData("four-letter-words = [\"*\"]")]
    public async Task Words_that_show_paths_or_reset_figures_must_be_named(string settings)
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(settings: settings);
        var words = new WordClient(cluster.Ports[0]);
        foreach (var word in (string[])["dump", "wchc", "wchp", "crst", "srst"])
        {
            Assert.Equal($"{word} is not executed because it is not in the whitelist.\n", await words.AskAsync(word));
        }

        foreach (var word in (string[])["gtmk", "stmk", "hash"])
        {
            Assert.StartsWith($"{word} is not supported", await words.AskAsync(word), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_probe_may_send_a_line_break_and_close_its_output_as_netcat_does()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync();
        for (var i = 0; i < 50; i++)
        {
            using var probe = new TcpClient(AddressFamily.InterNetwork);
            await probe.ConnectAsync(IPAddress.Loopback, cluster.Ports[0]);
            using var reply = new StreamReader(probe.GetStream());
            await probe.Client.SendAsync("mntr\n"u8.ToArray());
            probe.Client.Shutdown(SocketShutdown.Send);
            Assert.Contains("zk_server_state\tstandalone\n", await reply.ReadToEndAsync().WaitAsync(Eventually.Limit), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_data_size_counts_current_paths_and_data_only()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync();
        var words = new WordClient(cluster.Ports[0]);
        using var session = await PlainSession.OpenAsync(words.Port);
        var empty = Number((await words.FieldsAsync("mntr"))["approximate_data_size"]);
        Assert.InRange(empty, 40, 80);

        await session.CallAsync(new Request(Opcode.Create, "/small", new byte[10], Acl.Open, 0));
        await session.CallAsync(new Request(Opcode.Create, "/large", new byte[5000], Acl.Open, 0));
        await session.CallAsync(new Request(Opcode.SetData, "/large", new byte[1000], -1));

        await words.ShowsAsync("approximate_data_size", $"{empty + "/small".Length + 10 + "/large".Length + 1000}");
    }

    [Fact]
    public async Task Times_and_counts_are_those_of_the_session_until_they_are_reset()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(settings: AllWords);
        var words = new WordClient(cluster.Ports[0]);
        var began = Now;
        using var session = await PlainSession.OpenAsync(words.Port);

        var connection = await words.ConnectionAsync(session);
        Assert.Equal(("SESS", "0", "1", "1"), (connection["lop"], connection["queued"], connection["recved"], connection["sent"]));
        Assert.Equal((await words.FieldsAsync("srvr"))["Zxid"], connection["lzxid"]);
        Assert.InRange(Number(connection["est"]), began, Now);
        Assert.InRange(Number(connection["lresp"]), began - 1000, Now);
        var expiries = Regex.Matches(await words.AskAsync("dump"), "expire at (.*):")
            .Select(static found => DateTimeOffset.ParseExact(
                found.Groups[1].Value, "ddd MMM dd HH:mm:ss 'UTC' yyyy", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal))
            .ToList();
        Assert.Equal(2, expiries.Count);
        Assert.All(expiries, time => Assert.InRange(time.ToUnixTimeMilliseconds(), began + 38_000, Now + 45_000));

        await words.AskAsync("srst");
        await words.AskAsync("crst");
        await session.CallAsync(new Request(Opcode.Ping));
        var values = await words.FieldsAsync("mntr");
        Assert.Equal(("1", "1", "16"), (values["packets_received"], values["packets_sent"], values["max_client_response_size"]));
        Assert.Equal(($"{49 + 12}", $"{41 + 20}"), (values["bytes_received_count"], values["response_bytes"]));       // the connect request and the ping
        Assert.Equal("1", (await words.ConnectionAsync(session))["recved"]);
        await Eventually.HoldsAsync(async () =>
            Number((await words.FieldsAsync("dirs"))["logdir_size"])
                == new DirectoryInfo($"{cluster.Members[0].DataDir}/member/wal").GetFiles().Sum(static file => file.Length));
    }

    [Fact]
    public async Task A_long_list_of_watches_is_complete_and_no_path_can_forge_a_line()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(settings: AllWords);
        var words = new WordClient(cluster.Ports[0]);
        using var first = await PlainSession.OpenAsync(words.Port);
        using var second = await PlainSession.OpenAsync(words.Port);
        string[] paths = [.. Enumerable.Range(0, 20_000).Select(static i => $"/missing-{i:d5}")];
        await first.CallAsync(new Request(Opcode.SetWatches, 0L, 0, paths, 0));
        await second.CallAsync(new Request(Opcode.Exists, paths[0], true));
        await second.CallAsync(new Request(Opcode.Exists, "/z\n0x1", true));

        var byPath = (await words.AskAsync("wchp")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var bySession = (await words.AskAsync("wchc")).Split('\n', StringSplitOptions.RemoveEmptyEntries);

        Assert.Equal([.. paths, "/z\\u000a0x1"], byPath.Where(static line => line[0] != '\t'));
        Assert.Equivalent((string[])[$"\t{first.Id}", $"\t{second.Id}"], byPath[1..3]);
        Assert.Equivalent((string[])[first.Id, second.Id], bySession.Where(static line => line[0] != '\t'), strict: true);
        Assert.Equal(paths.Length + 2, bySession.Count(static line => line[0] == '\t'));
    }

    [Fact]
    public async Task The_leader_counts_its_followers_and_waiting_syncs_and_a_restarted_follower_becomes_ready()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(members: 3, flags: "--election-timeout=5000");
        var leader = await FindAsync(cluster.Ports, "leader");
        var followers = cluster.Members.Where((_, index) => cluster.Ports[index] != leader.Port).ToList();
        var follower = new WordClient(cluster.Ports[cluster.Members.IndexOf(followers[0])]);
        using var session = await PlainSession.OpenAsync(leader.Port);
        var conf = await leader.FieldsAsync("conf");
        Assert.Equal($"127.0.0.1:{conf["quorumPort"]}:{conf["electionPort"]}:participant", conf[$"server.{conf["serverId"]}"]);

        var leading = cluster.Members.Except(followers).Single();
        leading.Pause();                                       // the follower cannot learn whether it has caught up
        await follower.ShowsAsync("peer_state", "following - synchronization");
        leading.Resume();

        await followers[0].KillAsync();
        await leader.ShowsAsync("synced_followers", "1");
        await followers[0].LaunchAsync();
        await leader.ShowsAsync("synced_followers", "2");
        await follower.ShowsAsync("peer_state", "following - broadcast");

        await Task.WhenAll(followers.Select(static member => member.KillAsync()));
        await session.SendAsync(new Request(Opcode.Sync, "/"));
        await leader.ShowsAsync("pending_syncs", "1");
        await leader.ShowsAsync("outstanding_requests", "1");
    }
}
