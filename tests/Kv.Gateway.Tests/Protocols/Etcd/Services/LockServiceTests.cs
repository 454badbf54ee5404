using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.V3Electionpb;
using Kv.Actors.Protos.V3Lockpb;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;
using ElectionClient = Kv.Gateway.Protos.V3Electionpb.Election.ElectionClient;
using LockClient = Kv.Gateway.Protos.V3Lockpb.Lock.LockClient;

namespace Kv.Gateway.Tests.Services;

/// <summary>Locks and elections over the wire, with the texts and keys of etcd.</summary>
public sealed class LockServiceTests(NodeHost node) : IClassFixture<NodeHost>
{
    private LockClient Locks => new(node.Channel);

    private ElectionClient Elections => new(node.Channel);

    [Fact]
    public async Task A_lock_passes_to_waiters_in_order_of_arrival_with_increasing_revisions()
    {
        var (a, b, c) = (await Grant(), await Grant(), await Grant());
        var first = await Locks.LockAsync(new LockRequest { Name = B("order"), Lease = a });
        Assert.Equal($"order/{a:x}", first.Key.ToStringUtf8());
        Assert.Equal(first, await Locks.LockAsync(new LockRequest { Name = B("order"), Lease = a }));      // the holder may lock again
        using var second = Locks.LockAsync(new LockRequest { Name = B("order"), Lease = b });
        await Queued("order", 2);
        using var third = Locks.LockAsync(new LockRequest { Name = B("order"), Lease = c });
        await Queued("order", 3);
        Assert.False(second.ResponseAsync.IsCompleted);

        await Locks.UnlockAsync(new UnlockRequest { Key = first.Key });
        var next = await second.ResponseAsync.WaitAsync(ServiceHost.Patience);
        Assert.False(third.ResponseAsync.IsCompleted);
        await node.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = b });                                // a holder that dies
        var last = await third.ResponseAsync.WaitAsync(ServiceHost.Patience);
        Assert.True(first.Header.Revision < next.Header.Revision && next.Header.Revision < last.Header.Revision, $"{first}{next}{last}");
    }

    [Fact]
    public async Task A_caller_that_leaves_while_it_waits_leaves_no_key_behind()
    {
        var (a, b, c) = (await Grant(), await Grant(), await Grant());
        var held = await Locks.LockAsync(new LockRequest { Name = B("leaves"), Lease = a });
        using var leaves = Locks.LockAsync(new LockRequest { Name = B("leaves"), Lease = b });
        await Queued("leaves", 2);
        using var stays = Locks.LockAsync(new LockRequest { Name = B("leaves"), Lease = c });
        await Queued("leaves", 3);
        leaves.Dispose();
        await Queued("leaves", 2);
        Assert.False(stays.ResponseAsync.IsCompleted);
        await Locks.UnlockAsync(new UnlockRequest { Key = held.Key });
        Assert.Equal($"leaves/{c:x}", (await stays.ResponseAsync.WaitAsync(ServiceHost.Patience)).Key.ToStringUtf8());
    }

    /// <summary>etcd issue 11456: a lock was given to a lease that had ended while it waited.</summary>
    [Fact]
    public async Task A_waiter_whose_lease_ends_fails_at_once_and_never_gets_the_lock()
    {
        var (a, b) = (await Grant(), await Grant());
        await Locks.LockAsync(new LockRequest { Name = B("ends"), Lease = a });
        var waits = Locks.LockAsync(new LockRequest { Name = B("ends"), Lease = b });
        await Queued("ends", 2);
        await node.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = b });
        await FailsAsync(StatusCode.Unknown, "mutex: session is expired", waits);
    }

    [Fact]
    public async Task Errors_match_those_of_the_client_based_lock_services_of_etcd()
    {
        await FailsAsync(StatusCode.Unknown, "etcdserver: requested lease not found", Locks.LockAsync(new LockRequest { Name = B("x"), Lease = 987 }));
        await FailsAsync(StatusCode.Unknown, "etcdserver: key is not provided", Locks.UnlockAsync(new UnlockRequest()));
        await FailsAsync(
            StatusCode.Unknown, "etcdserver: requested lease not found", Elections.CampaignAsync(new CampaignRequest { Name = B("x"), Lease = 987 }));
        await FailsAsync(StatusCode.Unknown, "election: no leader", Elections.LeaderAsync(new LeaderRequest { Name = B("x") }));
        await FailsAsync(StatusCode.Unknown, "\"leader\" field must be provided", Elections.ProclaimAsync(new ProclaimRequest()));
        await FailsAsync(StatusCode.Unknown, "\"leader\" field must be provided", Elections.ResignAsync(new ResignRequest()));
        await FailsAsync(
            StatusCode.Unknown, "election: not leader",
            Elections.ProclaimAsync(new ProclaimRequest { Leader = new LeaderKey { Name = B("x"), Key = B("x/1"), Rev = 5 } }));
        await Elections.ResignAsync(new ResignRequest { Leader = new LeaderKey { Name = B("x"), Key = B("x/1"), Rev = 5 } });
        Assert.Matches("^own/[0-9a-f]+$", (await Locks.LockAsync(new LockRequest { Name = B("own") })).Key.ToStringUtf8());   // without a lease: one of its own
    }

    [Fact]
    public async Task Observers_see_each_leader_and_its_proclamations()
    {
        using var observed = Elections.Observe(new LeaderRequest { Name = B("led") });
        var (a, b) = (await Grant(), await Grant());
        var first = (await Elections.CampaignAsync(new CampaignRequest { Name = B("led"), Lease = a, Value = B("a1") })).Leader;
        Assert.Equal("a1", await Next());
        Assert.Equal(first, (await Elections.CampaignAsync(new CampaignRequest { Name = B("led"), Lease = a, Value = B("a2") })).Leader);
        Assert.Equal("a2", await Next());
        using var second = Elections.CampaignAsync(new CampaignRequest { Name = B("led"), Lease = b, Value = B("b1") });
        await Queued("led", 2);
        await Elections.ProclaimAsync(new ProclaimRequest { Leader = first, Value = B("a3") });
        Assert.Equal("a3", await Next());
        Assert.Equal("a3", (await Elections.LeaderAsync(new LeaderRequest { Name = B("led") })).Kv.Value.ToStringUtf8());

        await Elections.ResignAsync(new ResignRequest { Leader = first });
        var elected = await second.ResponseAsync.WaitAsync(ServiceHost.Patience);
        Assert.True(elected.Leader.Rev > first.Rev);
        Assert.Equal(elected.Leader.Rev, elected.Header.Revision);      // of its entry into the queue, as in etcd
        Assert.Equal("b1", await Next());
        await FailsAsync(StatusCode.Unknown, "election: not leader", Elections.ProclaimAsync(new ProclaimRequest { Leader = first, Value = B("late") }));

        async Task<string> Next()
        {
            Assert.True(await observed.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(ServiceHost.Patience));
            return observed.ResponseStream.Current.Kv.Value.ToStringUtf8();
        }
    }

    private async Task<long> Grant() => (await node.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 })).ID;

    /// <summary>Waits until a queue has the given number of keys.</summary>
    private Task<long> Queued(string name, long count) => Eventually.ReturnsAsync(
        async () => (await node.Kv.RangeAsync(new RangeRequest { Key = B($"{name}/"), RangeEnd = B($"{name}0"), CountOnly = true })).Count,
        found => found == count);
}
