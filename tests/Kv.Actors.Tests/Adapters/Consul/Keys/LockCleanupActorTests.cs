using Akka.Actor;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Messaging;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul.Keys;

/// <summary>Tests the background release of expired locks. Revoking a session's lease stands in for its expiry.</summary>
public sealed class LockCleanupActorTests : ConsulActorTest
{
    [Fact]
    public async Task An_expired_lock_gets_a_new_index_and_enters_its_lock_delay()
    {
        await StartActorAsync();
        var session = await CreateSessionAsync(TimeSpan.FromMinutes(1));
        Assert.True(await AcquireAsync("k", session));
        var locked = ConsulEntry.Find(State, "k"u8)!.ModifyIndex;

        Assert.Null(await Store.RevokeLeaseAsync(session.Lease));
        await UntilAsync(AreAllReleased);
        Assert.True(ConsulEntry.Find(State, "k"u8)!.ModifyIndex > locked);
        Assert.NotNull(State.Get(ConsulKeys.In(ConsulKeys.Delay, "k")));
        Assert.False(await AcquireAsync("k", await CreateSessionAsync()));
    }

    [Fact]
    public async Task A_lock_that_expired_before_the_start_is_released()
    {
        var session = await CreateSessionAsync();
        Assert.True(await AcquireAsync("k", session));
        Assert.Null(await Store.RevokeLeaseAsync(session.Lease));
        Assert.False(AreAllReleased());

        await StartActorAsync();
        await UntilAsync(AreAllReleased);
    }

    /// <summary>There are also more locks than one log entry releases.</summary>
    [Fact]
    public async Task No_lock_is_missed_when_the_queue_overflows()
    {
        await StartActorAsync(maxQueuedKeys: 2);
        var session = await CreateSessionAsync();
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 100).Select(i => AcquireAsync($"k{i}", session))), Assert.True);

        Assert.Null(await Store.RevokeLeaseAsync(session.Lease));
        await UntilAsync(AreAllReleased);
    }

    [Fact]
    public async Task The_actor_stops_with_the_store_client()
    {
        var actor = await WatchAsync(await StartActorAsync());
        await Stopping.CancelAsync();
        await ExpectTerminatedAsync(actor, cancellationToken: TestContext.Current.CancellationToken);
    }

    private bool AreAllReleased() => ConsulEntry.List(State, []).TrueForAll(static entry => entry.Meta.Session.Length == 0);

    private async Task<IActorRef> StartActorAsync(int maxQueuedKeys = 100)
    {
        var actor = Sys.ActorOf(ActorProps.Of(() => new LockCleanupActor(Store, Consul.Feed, Consul.ExpiredLocks, maxQueuedKeys)));
        await Consul.Feed.WatchingAsync().WaitAsync(Patience);
        return actor;
    }
}
