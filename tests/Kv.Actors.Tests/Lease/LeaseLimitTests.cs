using Kv.Actors.Lease;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Lease;

public sealed class LeaseLimitTests
{
    [Fact]
    public void A_client_holds_only_its_share_of_the_reserve_but_may_replace_leases_that_end()
    {
        const int Leases = 240;
        var limit = new LeaseLimit(new SharedLimit(320));
        var haveEnded = false;
        var granted = 0;
        for (; granted < 100 && limit.Admits("leaker", Leases + granted); granted++)
        {
            limit.Add("leaker", Leases + granted, () => haveEnded);
        }

        Assert.Equal(11, granted);
        Assert.True(limit.Admits("other", Leases + granted));
        Assert.False(limit.Admits("other", 320));
        haveEnded = true;
        Assert.True(limit.Admits("leaker", Leases));
    }
}
