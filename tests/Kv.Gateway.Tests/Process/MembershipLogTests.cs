using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests the log texts from which Bitnami's container learns whether a restarted member still belongs to its cluster.</summary>
[SystemTier(Suite.Operations)]
public sealed class MembershipLogTests
{
    private const string Connected = "established TCP streaming connection with remote peer";
    private const string Removed = "the member has been permanently removed from the cluster";
    private const string OtherCluster = "\"error\":\"cluster ID mismatch\"";

    [Fact]
    public async Task A_restarted_member_logs_only_the_text_that_applies()
    {
        await using var servers = await ProcessCluster.StartAsync(3, "--strict-reconfig-check=false");
        var (first, second, third) = (servers[0], servers[1], servers[2]);
        await Task.WhenAll(servers.Select(static server => server.LogHasAsync(Connected)));
        Assert.DoesNotContain(OtherCluster, first.Log, StringComparison.Ordinal);

        await third.TerminateAsync();
        await RemoveAsync(third.Name, first);
        var before = third.Log.Length;
        var restart = third.LaunchAsync();
        await third.LogHasAsync(Removed);
        await Task.WhenAny(restart);                       // fails if the member ends before it is ready
        Assert.DoesNotContain(Connected, third.Log[before..], StringComparison.Ordinal);

        // A new cluster takes the second member's URL. It never calls the first member, which has to find out by itself.
        await second.KillAsync();
        Directory.Delete(second.DataDir, recursive: true);
        second.UseFlags($"--initial-cluster={second.Name}={second.PeerUrl}", "--initial-cluster-token=other");
        await second.LaunchAsync();
        await first.LogHasAsync(OtherCluster);
    }

    private static async Task RemoveAsync(string name, KvServer at)
    {
        using var channel = GrpcChannel.ForAddress(at.Url);
        var cluster = new Cluster.ClusterClient(channel);
        var members = await cluster.MemberListAsync(new MemberListRequest { Linearizable = true });
        await cluster.MemberRemoveAsync(new MemberRemoveRequest { ID = members.Members.Single(member => member.Name == name).ID });
    }
}
