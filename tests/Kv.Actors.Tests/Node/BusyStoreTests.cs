using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests members whose store is busy with one entry for as long as the test likes.</summary>
public sealed class BusyStoreTests
{
    private const long Ttl = 600;
    private static readonly LeaseId _kept = new(7), _other = new(8);

    [Fact]
    public async Task Leases_are_renewed_through_every_member_while_all_stores_are_busy()
    {
        await using var cluster = await StartAsync();
        var leader = cluster[await cluster.LeaderAsync()];
        using var busy = new BusyStores([.. cluster.Nodes.Values]);
        await busy.BeginAsync(leader);

        // More entries queue up behind the long one, among them the revocation of another lease.
        var queued = Task.WhenAll(
            await BusyStores.QueueAsync(leader, Put("k", "v")),
            await BusyStores.QueueAsync(leader, Revoke(_other.Value)),
            await BusyStores.QueueAsync(leader, BusyStores.AddRole()));

        foreach (var node in cluster.Nodes.Values)
        {
            var renewal = await node.Leases.KeepAliveAsync(_kept).AsTask().WaitAsync(TestCluster.Patience);
            Assert.Equal((KvError.None, Ttl), (renewal.Error, renewal.TtlSeconds));
        }

        var batch = await leader.Leases.KeepAliveAsLeaderAsync([_kept]).WaitAsync(TestCluster.Patience);
        Assert.Equal(KvError.None, batch.Error);
        Assert.Empty(batch.Value!.Ended);
        var mixed = await leader.RenewLeasesAsync([_other, _kept, new LeaseId(9)]).WaitAsync(TestCluster.Patience);
        Assert.Equal([new LeaseId(9)], mixed.Value!.Ended);
        Assert.Equal([_other], mixed.Value.Deferred);
        Assert.Equal(KeyValuePair.Create(_kept, Ttl), Assert.Single(mixed.Value.TtlSeconds));
        Assert.False(queued.IsCompleted);
    }

    [Fact]
    public async Task A_batch_does_not_wait_for_the_store_to_clear_the_checkpoint_of_a_lease()
    {
        await using var cluster = await StartAsync("kv.lease.checkpoint = true");
        var leader = cluster[await cluster.LeaderAsync()];
        var checkpoint = new LeaseCheckpointRequest { Checkpoints = { new LeaseCheckpoint { ID = _other.Value, RemainingTTL = Ttl - 1 } } };
        Assert.Equal(KvError.None, (await leader.ProposeAsync<LeaseCheckpointResponse>(new InternalRaftRequest { LeaseCheckpoint = checkpoint })).Error);
        await Eventually.HoldsAsync(() => leader.Leases.Lessor.Renew(_other, out _) == Renewal.ClearCheckpoint);
        using (var busy = new BusyStores([leader]))
        {
            await busy.BeginAsync(leader);
            var batch = await leader.Leases.KeepAliveAsLeaderAsync([_other, _kept], mayDefer: true).WaitAsync(TestCluster.Patience);
            Assert.Equal([_other], batch.Value?.Deferred);
        }

        await Eventually.HoldsAsync(() => leader.Leases.Lessor.Renew(_other, out _) == Renewal.Renewed);
    }

    [Fact]
    public async Task A_renewal_waits_for_the_store_if_a_follower_has_revoked_or_granted_its_lease()
    {
        await using var cluster = await StartAsync();
        var name = await cluster.LeaderAsync();
        var (leader, follower) = (cluster[name], cluster[cluster.Follower(name)]);
        using var busy = new BusyStores([leader]);
        await busy.BeginAsync(follower);
        Assert.Equal(KvError.None, (await follower.ProposeAsync<LeaseRevokeResponse>(Revoke(_other.Value))).Error);
        Assert.Equal(KvError.None, (await follower.ProposeAsync<LeaseGrantResponse>(Grant(9, Ttl))).Error);

        var revoked = leader.Leases.KeepAliveAsync(_other).AsTask();
        var granted = leader.Leases.KeepAliveAsync(new LeaseId(9)).AsTask();
        Assert.Equal(Ttl, (await leader.Leases.KeepAliveAsync(_kept).AsTask().WaitAsync(TestCluster.Patience)).TtlSeconds);
        busy.End();

        Assert.Equal(new KeepAliveReply(KvError.None, 0), await revoked);
        Assert.Equal(new KeepAliveReply(KvError.None, Ttl), await granted);
    }

    [Fact]
    public async Task Members_elect_a_leader_while_their_stores_are_busy()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var name = await cluster.LeaderAsync();
        var followers = cluster.Nodes.Keys.Where(other => other != name).ToArray();
        using var busy = new BusyStores([.. followers.Select(follower => cluster[follower])]);
        await busy.BeginAsync(cluster[name]);

        await cluster.StopAsync(name);

        Assert.Contains(await cluster.LeaderAsync(followers), followers);
    }

    /// <summary>Starts three members with two leases. A new leader renews nothing until its store is free, so the leader must outlast a busy machine.</summary>
    private static async Task<TestCluster> StartAsync(string hocon = "")
    {
        var cluster = await TestCluster.BootstrapAsync(hocon: $"kv.raft.election-timeout = 4s\n{hocon}", names: ["a", "b", "c"]);
        var leader = cluster[await cluster.LeaderAsync()];
        Assert.Equal(KvError.None, (await leader.ProposeAsync<LeaseGrantResponse>(Grant(_kept.Value, Ttl))).Error);
        Assert.Equal(KvError.None, (await leader.ProposeAsync<LeaseGrantResponse>(Grant(_other.Value, Ttl))).Error);
        await cluster.CaughtUpAsync();
        return cluster;
    }
}
