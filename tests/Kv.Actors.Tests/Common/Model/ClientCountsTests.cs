using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Model;

public sealed class ClientCountsTests
{
    private readonly ClientCounts<int> _counts = new(new SharedLimit(320));

    [Fact]
    public void A_leaking_client_leaves_a_quarter_to_the_others_and_together_they_stay_within_the_limit()
    {
        Assert.Equal(240, TakeAll(client: 0));
        Assert.Equal(11, TakeAll(client: 1));
        Assert.Equal(69, Enumerable.Range(2, 100).Sum(TakeAll));

        _counts.Release(0);
        Assert.Equal(0, TakeAll(client: 0));
        Assert.Equal(1, TakeAll(client: 99));
    }

    private int TakeAll(int client) => Enumerable.Range(0, 1000).Count(_ => _counts.TryTake(client));
}
