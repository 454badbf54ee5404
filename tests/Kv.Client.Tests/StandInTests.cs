using Kv.Client.Locks;
using Kv.Client.Recipes;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>Tests the test doubles that users' unit tests rely on.</summary>
public sealed class StandInTests
{
    [Fact]
    public async Task A_test_subclass_answers_instead_of_a_server()
    {
        await using var kv = new Prices();
        Assert.Equal("17", (await kv.GetAsync("prices/apple"))!.Value.ToString());        // through the overridden method
        Assert.Null(await kv.TryPutAsync("prices/apple", "18", seenRevision: 3));
        Assert.Equal("if ModRevision(prices/apple) = 3 then Put prices/apple = 18", kv.Asked);
        await new KvBarrier(kv, "closed").CloseAsync();                                    // recipes built on the client work with it
        Assert.Equal("if CreateRevision(closed) = 0 then Put closed =", kv.Asked);
        var missing = await Assert.ThrowsAsync<NotSupportedException>(() => kv.DeleteAsync("prices/apple"));
        Assert.Contains("does not override", missing.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_test_can_end_a_fake_leadership()
    {
        using var end = new CancellationTokenSource();
        await using KvLockHandle leadership = KvModelFactory.LockHandle("billing/1", fencingToken: 7, KvModelFactory.Lease(lost: end.Token));
        Assert.True(leadership.IsHeld);
        await end.CancelAsync();
        Assert.True(!leadership.IsHeld && leadership.HandleLostToken.IsCancellationRequested);
    }

    private sealed class Prices : KvClient
    {
        public string Asked { get; set; } = "";

        public override Task<KvEntry?> GetAsync(KvBytes key, KvReadOptions options, CancellationToken cancellationToken = default) =>
            Task.FromResult<KvEntry?>(KvModelFactory.Entry(key, "17", modRevision: 3));

        public override KvTransaction Transaction() => new Refused(this);

        private sealed class Refused(Prices prices) : KvTransaction
        {
            public override Task<KvTransactionResult> CommitAsync(CancellationToken cancellationToken = default)
            {
                prices.Asked = ToString();
                return Task.FromResult(KvModelFactory.TransactionResult(succeeded: false));
            }
        }
    }
}
