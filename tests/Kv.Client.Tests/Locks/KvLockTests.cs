using Kv.Client.Locks;
using Kv.Testing;
using Kv.Testing.Processes;
using Medallion.Threading;
using Xunit;

namespace Kv.Client.Tests.Locks;

[SystemTier(Suite.Core)]
public sealed class KvLockTests(SharedServers servers)
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    [Theory, EachServer]
    public async Task A_lock_has_one_holder_at_a_time_and_fencing_tokens_increase(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        IDistributedLockProvider provider = new KvLockProvider(kv);
        Assert.Equal("lock/a", provider.CreateLock("lock/a").Name);
        var door = new KvLockProvider(kv).CreateLock("lock/a");
        var (inside, most, fences) = (0, 0, new List<long>());
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            await using var held = await door.AcquireAsync(_patience);
            most = Math.Max(most, Interlocked.Increment(ref inside));
            fences.Add(held.FencingToken);                       // one at a time
            await kv.PutAsync("lock/written", $"{held.FencingToken}");
            Interlocked.Decrement(ref inside);
        }));
        Assert.Equal((1, 8), (most, fences.Count));
        Assert.Equal(fences.Order(), fences);
    }

    [Theory, EachServer]
    public async Task A_holder_that_has_lost_its_lock_writes_nothing(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        await using var held = await new KvLockProvider(kv, ttl: TimeSpan.FromMinutes(10)).CreateLock("lock/fenced").AcquireAsync();
        await kv.Transaction().If(held.StillHeld).Then(KvOperation.Put("lock-fenced", "held")).CommitAsync();

        await kv.DeleteAsync(KvRange.Prefix("lock/fenced/"));   // as the expiry of its lease does
        await kv.Transaction().If(held.StillHeld).Then(KvOperation.Put("lock-fenced", "lost")).CommitAsync();

        var entry = await kv.GetAsync("lock-fenced");
        Assert.Equal("held", entry?.Value.ToString());
    }

    [Theory, EachServer]
    public async Task Trying_gives_up_immediately_or_after_a_timeout_and_leaves_the_queue(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var door = new KvLockProvider(kv).CreateLock("lock/b");
        var held = await door.AcquireAsync();
        Assert.Null(await door.TryAcquireAsync());
        Assert.Null(await door.TryAcquireAsync(TimeSpan.FromMilliseconds(100)));
        await Assert.ThrowsAsync<TimeoutException>(async () => await door.AcquireAsync(TimeSpan.FromMilliseconds(100)));
        Assert.Equal(1, await kv.CountAsync(KvRange.Prefix("lock/b/")));
        Assert.True((await kv.Transaction().If(held.StillHeld).CommitAsync()).Succeeded);
        await held.DisposeAsync();
        Assert.False((await kv.Transaction().If(held.StillHeld).CommitAsync()).Succeeded);
        using var next = ((IDistributedLock)door).Acquire(_patience);
        Assert.False(next.HandleLostToken.IsCancellationRequested);
    }

    [Theory, EachServer]
    public async Task A_holder_whose_lease_ends_is_notified_and_the_next_waiter_acquires_the_lock(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var door = new KvLockProvider(kv, TimeSpan.FromSeconds(2)).CreateLock("lock/c");
        await using var held = await door.AcquireAsync();
        var next = door.AcquireAsync(_patience).AsTask();
        var lost = new TaskCompletionSource();
        await using var registered = held.HandleLostToken.Register(lost.SetResult);
        await kv.RevokeLeaseAsync((await kv.GetAsync(held.Key))!.LeaseId);
        await using var after = await next;
        Assert.True(after.FencingToken > held.FencingToken);
        await lost.Task.WaitAsync(_patience);
    }

    [Theory, EachServer]
    public async Task Readers_share_the_lock_and_a_writer_is_exclusive(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var book = new KvLockProvider(kv).CreateReaderWriterLock("lock/d");
        var first = await book.AcquireReadLockAsync();
        var second = await book.TryAcquireReadLockAsync();
        Assert.NotNull(second);
        Assert.Null(await book.TryAcquireWriteLockAsync());
        var writer = book.AcquireWriteLockAsync(_patience).AsTask();
        await first.DisposeAsync();
        await second.DisposeAsync();
        await using (await writer)
        {
            Assert.Null(await book.TryAcquireReadLockAsync());
            Assert.Null(await book.TryAcquireWriteLockAsync());
        }

        await using var last = await book.TryAcquireReadLockAsync();
        Assert.NotNull(last);
    }

    [Theory, EachServer]
    public async Task A_semaphore_admits_the_configured_number_of_holders(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var pool = new KvLockProvider(kv).CreateSemaphore("lock/e", 2);
        var first = await pool.AcquireAsync();
        await using var second = await pool.AcquireAsync();
        Assert.Null(await pool.TryAcquireAsync());
        var third = pool.AcquireAsync(_patience).AsTask();
        await first.DisposeAsync();
        await using var held = await third;
        Assert.Equal(2, await kv.CountAsync(KvRange.Prefix("lock/e/")));
    }

    [Theory, EachServer]
    public async Task Etcdctl_waits_for_the_same_lock(ServerKind kind)
    {
        Prerequisites.Require("etcdctl");
        await using var kv = await servers.ConnectAsync(kind);
        var held = await new KvLockProvider(kv).CreateLock("lock/f").AcquireAsync();
        var other = Command.RunAsync(
            "etcdctl", ["--endpoints", await servers.UrlAsync(kind), "lock", "lock/f", "echo", "mine"],
            variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" });
        await foreach (var _ in kv.WatchAsync(KvRange.Prefix("lock/f/"), new KvWatchOptions { FromRevision = held.FencingToken + 1 }))
        {
            break;                                               // it is in the queue now
        }

        Assert.False(other.IsCompleted);
        await held.DisposeAsync();
        Assert.Equal("mine\n", (await other).Succeeded());
    }
}
