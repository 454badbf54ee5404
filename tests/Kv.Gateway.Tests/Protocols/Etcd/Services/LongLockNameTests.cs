using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.V3Electionpb;
using Kv.Actors.Protos.V3Lockpb;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;
using ElectionClient = Kv.Gateway.Protos.V3Electionpb.Election.ElectionClient;
using LockClient = Kv.Gateway.Protos.V3Lockpb.Lock.LockClient;

namespace Kv.Gateway.Tests.Services;

/// <summary>
/// Tests locks and elections whose keys cannot be watched because the limit on long watched keys is reached. Regression: such calls retried at once,
/// forever.
/// </summary>
public sealed class LongLockNameTests(LongLockNameTests.Host node) : IClassFixture<LongLockNameTests.Host>
{
    private const string Refused = "etcdserver: too many watches of long keys";
    private static readonly string _lock = new('l', 2000), _election = new('e', 2000);

    /// <summary>A node without room for long keys.</summary>
    public sealed class Host() : NodeHost("kv.watch.long-key-bytes = 0");

    [Fact]
    public async Task An_observer_is_told_that_it_cannot_watch()
    {
        using var observed = new ElectionClient(node.Channel).Observe(new LeaderRequest { Name = B(_election) });
        var failure = await Assert.ThrowsAsync<RpcException>(() => observed.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(ServiceHost.Patience));
        Assert.Equal((StatusCode.ResourceExhausted, Refused), (failure.StatusCode, failure.Status.Detail));
    }

    [Fact]
    public async Task A_caller_that_cannot_wait_for_a_lock_is_told_and_leaves_no_key_behind()
    {
        var locks = new LockClient(node.Channel);
        var held = await locks.LockAsync(new LockRequest { Name = B(_lock) });
        await FailsAsync(StatusCode.ResourceExhausted, Refused, locks.LockAsync(new LockRequest { Name = B(_lock) }));
        var left = await node.Kv.RangeAsync(new RangeRequest { Key = B(_lock + "/"), RangeEnd = B(_lock + "0") });
        Assert.Equal([held.Key], left.Kvs.Select(static one => one.Key));
    }
}
