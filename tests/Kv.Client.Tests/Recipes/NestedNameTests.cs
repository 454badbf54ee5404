using Kv.Client.Locks;
using Kv.Client.Recipes;
using Kv.Testing;
using Xunit;

namespace Kv.Client.Tests.Recipes;

/// <summary>The keys of the name <c>a/b</c> lie under the prefix of the name <c>a</c>.</summary>
[SystemTier(Suite.Core)]
public sealed class NestedNameTests(SharedServers servers)
{
    [Theory, EachServer]
    public async Task Locks_with_different_names_are_independent(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var locks = new KvLockProvider(kv);
        Func<string, ValueTask<KvLockHandle?>>[] ways =
        [
            name => locks.CreateLock(name).TryAcquireAsync(),
            name => locks.CreateReaderWriterLock(name).TryAcquireReadLockAsync(),
            name => locks.CreateReaderWriterLock(name).TryAcquireWriteLockAsync(),
        ];
        string[] names = ["nested/7", "nested/7/order/1", "nested/7/", "nested/7/read", "nested/7/write"];
        var takers = names.SelectMany(_ => ways, static (name, way) => (Name: name, Take: way)).ToList();
        foreach (var first in takers)
        {
            await using var held = await first.Take(first.Name);
            Assert.NotNull(held);
            Assert.Null(await locks.CreateLock(first.Name).TryAcquireAsync());
            foreach (var second in takers.Where(other => other.Name != first.Name))
            {
                await using var other = await second.Take(second.Name);
                Assert.True(other is not null, $"{held.Key} blocks {second.Name}");
            }
        }
    }

    [Theory]
    [InlineData("earlier/a", "")]
    [InlineData("earlier/b", "read/")]
    [InlineData("earlier/c", "write/")]
    [InlineData("earlier/d/write", "")]
    public async Task A_key_as_etcdctl_and_earlier_releases_write_it_blocks_the_lock(string name, string folder)
    {
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        await using var lease = await kv.GrantLeaseAsync(TimeSpan.FromMinutes(5));
        await kv.PutAsync($"{name}/{folder}{lease.Id:x}", "", lease);
        var locks = new KvLockProvider(kv);
        Assert.Null(await locks.CreateLock(name).TryAcquireAsync());
        Assert.Null(await locks.CreateReaderWriterLock(name).TryAcquireWriteLockAsync());
    }

    [Theory, EachServer]
    public async Task A_queue_leaves_the_items_of_other_queues(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        string[] names = ["nested/jobs", "nested/jobs/1", "nested/jobs/80000000", "nested/jobs/urgent", "nested/jobs/urgent/eu"];
        foreach (var name in names)
        {
            await new KvQueue(kv, name).EnqueueAsync(name);
        }

        foreach (var name in names)
        {
            Assert.Equal(name, (await new KvQueue(kv, name).TryDequeueAsync())?.ToString());
            Assert.Null(await new KvQueue(kv, name).TryDequeueAsync());
        }
    }

    [Theory, EachServer]
    public async Task Groups_and_barriers_count_only_their_own_members(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var group = new KvGroup(kv, "nested/workers");
        await using var own = await group.JoinAsync("own");
        await using var other = await new KvGroup(kv, "nested/workers/eu").JoinAsync("other");
        Assert.Equal(own.Key, Assert.Single(await group.ListAsync()).Key);
        Assert.Equal(own.Key, Assert.Single(await group.WatchAsync().FirstAsync()).Key);

        await using var inner = await new KvDoubleBarrier(kv, "nested/round/1", 1).EnterAsync();
        var barrier = new KvDoubleBarrier(kv, "nested/round", 1);
        await barrier.LeaveAsync(await barrier.EnterAsync()).WaitAsync(Eventually.Limit);
    }
}
