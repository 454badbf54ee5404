using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Gateway.Tests.Peers;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Kv.Gateway.Tests.Commands.Recover;

/// <summary>Tests that <c>recover</c> asks the other members before it changes the stopped member c.</summary>
/// <remarks>The command replaces the log of all nodes in this process while it reads the data, so these tests run alone.</remarks>
[Collection(Alone.Name)]
public sealed class FormerPeersTests
{
    [Fact]
    public async Task A_recovery_is_refused_until_the_others_have_lost_their_leader()
    {
        await using var cluster = new PeerCluster();
        await ServeWithoutCAsync(cluster);
        var before = HashFiles(cluster.PathOf("c"));
        AssertRefused(await RecoverAsync(cluster, "--yes"), "has a leader");
        var preview = await RecoverAsync(cluster);
        AssertRefused(preview, "has a leader");
        Assert.Contains("holds revision 1", preview.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("Continue?", preview.Output, StringComparison.Ordinal);
        Assert.Equal(before, HashFiles(cluster.PathOf("c")));

        await cluster.StopAsync("a");
        await Eventually.HoldsAsync(() => !cluster["b"].Status.Raft.HasLeader);
        AssertRecovered(await RecoverAsync(cluster, "--yes"), "runs without a leader");
    }

    [Fact]
    public async Task A_TLS_failure_does_not_count_as_a_lost_member()
    {
        using var authority = new Certificates();
        using var stranger = new Certificates();
        await using var cluster = new PeerCluster(authority);
        await ServeWithoutCAsync(cluster);
        AssertRefused(await RecoverAsync(cluster, ["--yes", .. cluster.TlsFlags]), "has a leader");
        AssertRefused(await RecoverAsync(cluster, "--yes"), "--peer-cert-file");
        AssertRefused(await RecoverAsync(cluster, ["--yes", .. PeerCluster.TlsFlagsOf(stranger, trusted: authority)]), "could not be asked");

        await cluster.StopAsync("a", "b");
        AssertRecovered(await RecoverAsync(cluster, "--yes"), "connection refused");
    }

    [Fact]
    public async Task A_member_that_hangs_and_another_cluster_do_not_prevent_a_recovery()
    {
        await using var cluster = new PeerCluster();
        await ServeWithoutCAsync(cluster);
        await cluster.StopAsync("a", "b");
        using var hung = new TcpListener(IPAddress.Loopback, cluster.PortOf("a"));
        hung.Start();
        Directory.Delete(cluster.PathOf("b"), recursive: true);
        var other = await cluster.StartAsync("b", $"--initial-cluster=b={cluster.UrlOf("b")}");
        await other.PublishAsync().WaitAsync(Eventually.Limit);

        var run = await RecoverAsync(cluster, "--yes");
        AssertRecovered(run, "belongs to another cluster");
        Assert.Contains("does not answer", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failed_read_shows_that_a_learner_has_no_leader_but_not_that_a_voter_has_none()
    {
        await using var cluster = new PeerCluster();
        await cluster.ServeAsync("a", "b", "c");
        var learnerPort = FreePorts.Next();
        var add = new MemberChange.Add(new ClusterMember(new NodeId(7), "", [$"http://127.0.0.1:{learnerPort}"], [], IsLearner: true));
        Assert.Equal(KvError.None, (await cluster["c"].ProposeConfChangeAsync(ConfChangeMapper.Encode(add))).Error);
        var id = cluster["c"].Status.Cluster.ToString();
        await cluster.StopAsync("c", "a", "b");

        await using var learner = await StubPeer.StartAsync(learnerPort, FailReadAsync);
        await using (await StubPeer.StartAsync(cluster.PortOf("a"), FailReadAsync))
        {
            AssertRefused(await RecoverAsync(cluster, "--yes"), "request timed out");
        }

        AssertRecovered(await RecoverAsync(cluster, "--yes"), "runs without a leader");

        Task FailReadAsync(HttpContext context)
        {
            context.Response.Headers["X-Etcd-Cluster-ID"] = id;
            context.Response.StatusCode = context.Request.Path == "/health" ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status200OK;
            return context.Response.WriteAsync("""{"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"}""");
        }
    }

    [Fact]
    public async Task A_restore_is_refused_beside_the_old_cluster_but_not_beside_the_restored_one()
    {
        await using var cluster = new PeerCluster();
        await ServeWithoutCAsync(cluster);
        using var file = new MemoryStream();
        await using (var snapshot = await cluster["a"].OpenSnapshotAsync(CancellationToken.None))
        {
            await snapshot.CopyToAsync(file);
        }

        file.Write(SHA256.HashData(file.ToArray()));
        await File.WriteAllBytesAsync(cluster.PathOf("backup.db"), file.ToArray());
        string[] restore = ["--yes", $"--restore-from={cluster.PathOf("backup.db")}"];
        AssertRefused(await RecoverAsync(cluster, restore), "has a leader");

        await cluster.StopAsync("a", "b");
        foreach (var name in (string[])["a", "b"])
        {
            var restored = await CommandRun.OfAsync(["recover", .. cluster.FlagsOf(name), .. restore]);
            Assert.Equal(0, restored.ExitCode);
        }

        await cluster.ServeAsync("a", "b");
        AssertRecovered(await RecoverAsync(cluster, restore), "The member is restored");
    }

    private static async Task ServeWithoutCAsync(PeerCluster cluster)
    {
        await cluster.ServeAsync("a", "b", "c");
        await cluster.StopAsync("c");
        await Eventually.HoldsAsync(() => cluster["a"].Status.Raft.IsLeader || cluster["b"].Status.Raft.IsLeader);
    }

    private static Task<CommandRun> RecoverAsync(PeerCluster cluster, params string[] flags) =>
        CommandRun.OfAsync(["recover", .. cluster.FlagsOf("c"), .. flags]);

    private static void AssertRefused(CommandRun run, string reason)
    {
        Assert.True(run.ExitCode == 1, run.Output);
        Assert.Contains(reason, run.Output, StringComparison.Ordinal);
        Assert.Contains("nothing was changed: ", run.Output, StringComparison.Ordinal);
    }

    private static void AssertRecovered(CommandRun run, string note)
    {
        Assert.True(run.ExitCode == 0, run.Output);
        Assert.Contains(note, run.Output, StringComparison.Ordinal);
    }

    private static List<string> HashFiles(string directory) =>
    [
        .. Directory.GetFiles(directory, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
            .Select(static path => $"{path} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}"),
    ];
}
