using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Tests that members without data start no cluster beside an etcd in their initial cluster.</summary>
public sealed class EtcdPeerTests : IAsyncDisposable
{
    /// <summary>A member asks the others for an election timeout, and a busy machine must answer within it.</summary>
    private const string Patient = "--election-timeout=50000";

    private readonly PeerCluster _cluster = new();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData("--initial-cluster-state=new")]
    [InlineData("--initial-cluster-state=existing")]
    [InlineData("--manage-members")]
    public async Task A_member_without_data_refuses_to_start_beside_an_etcd(string flag)
    {
        await using var etcd = await StubPeer.StartEtcdAsync(_cluster.PortOf("c"));
        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => _cluster.StartAsync("a", flag, Patient));
        AssertNamesTakeover(refused.Message);
        Assert.False(KvNode.HasIdentity(_cluster.PathOf("a")));
    }

    [Fact]
    public async Task A_member_that_waits_for_the_others_stops_when_an_etcd_answers()
    {
        var waiting = await _cluster.StartAsync("a");
        await using var etcd = await StubPeer.StartEtcdAsync(_cluster.PortOf("c"));
        var exit = await waiting.Ended.WaitAsync(Eventually.Limit);
        AssertNamesTakeover(exit.Reason);
        await _cluster.StopAsync("a");

        // The corrected flags count, because the bootstrap is discarded.
        var alone = await _cluster.StartAsync("a", $"--initial-cluster=a={_cluster.UrlOf("a")}");
        Assert.Equal(KvError.None, await alone.PublishAsync().WaitAsync(Eventually.Limit));
        Assert.Single(alone.PublishedState.Current.Members.All);
    }

    [Fact]
    public async Task An_empty_cluster_stops_when_an_etcd_answers_in_place_of_its_missing_member()
    {
        await _cluster.ServeAsync("a", "b");
        await using var etcd = await StubPeer.StartEtcdAsync(_cluster.PortOf("c"));
        var first = await Task.WhenAny(_cluster["a"].Ended, _cluster["b"].Ended).WaitAsync(Eventually.Limit);
        AssertNamesTakeover((await first).Reason);
    }

    /// <summary>A cluster that moves on the same machines has an etcd at a peer URL until its last member is converted.</summary>
    [Fact]
    public async Task Members_with_data_start_beside_an_etcd()
    {
        await _cluster.ServeAsync("a", "b");
        var put = new InternalRaftRequest { Put = new PutRequest { Key = NodeHost.B("k") } };
        Assert.Equal(KvError.None, (await _cluster["a"].ProposeAsync<PutResponse>(put)).Error);
        await _cluster.StopAsync("a", "b");
        await using var etcd = await StubPeer.StartEtcdAsync(_cluster.PortOf("c"));
        await _cluster.ServeAsync("a", "b");
    }

    [Theory]
    [InlineData(200, "<html>It works</html>")]
    [InlineData(200, """{"version":"1.2"}""")]
    [InlineData(200, """{"etcdserver":"3.6.8","etcdcluster":"3.6.0","kvactors":"0.4.0"}""")]
    [InlineData(405, "Method Not Allowed")]
    public async Task Another_server_at_a_peer_url_is_no_etcd(int status, string body)
    {
        await using var other = await StubPeer.StartAsync(_cluster.PortOf("c"), context =>
        {
            context.Response.StatusCode = status;
            return context.Response.WriteAsync(body);
        });
        await _cluster.ServeAsync("a", "b");
    }

    private void AssertNamesTakeover(string message)
    {
        Assert.Contains(_cluster.UrlOf("c"), message, StringComparison.Ordinal);
        Assert.Contains("--take-over-from", message, StringComparison.Ordinal);
    }
}
