using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul;

public sealed class BlockingQueriesTests : ConsulActorTest
{
    /// <summary>The key has the index 5, and the restore has raised the revision to 1000.</summary>
    [Theory]
    [InlineData(7, true)]
    [InlineData(5, false)]
    [InlineData(1000, false)]
    public async Task A_query_returns_at_once_if_a_restore_has_undone_its_index(long index, bool returns)
    {
        var restored = new StoreView(Store.LocalState with { Lineage = Lineage.None with { FirstRevision = 1000 } }, KeyAccess.All);
        var query = new BlockingQuery<string>(
            "k", [KeyRange.One("consul/kv/k"u8.ToArray())], static _ => 5, index, TimeSpan.FromHours(1), static (_, current) => $"{current}");
        using var leaving = new CancellationTokenSource();
        var running = new BlockingQueries<string>(Store, Consul.Feed).RunAsync(new Caller(leaving.Token), restored, query);
        Assert.Equal(returns, running.IsCompleted);
        await leaving.CancelAsync();
        if (returns)
        {
            Assert.Equal("5", (await running).Value);
        }
        else
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        }
    }

    private sealed record Caller(CancellationToken Aborted) : IStoreCaller
    {
        public ValueTask<Outcome<KeyAccess>> FindAccessAsync(Actors.State.StoreRoot root) => ValueTask.FromResult<Outcome<KeyAccess>>(KeyAccess.All);
    }
}
