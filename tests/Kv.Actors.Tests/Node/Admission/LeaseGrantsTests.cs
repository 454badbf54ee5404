using Kv.Actors.Admission;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Admission;

public sealed class LeaseGrantsTests
{
    [Fact]
    public void A_client_holds_only_its_share_of_the_reserve_but_may_replace_leases_that_end()
    {
        const int Leases = 240;
        var haveEnded = false;
        var grants = new LeaseGrants(_ => !haveEnded);
        var granted = 0;
        for (; granted < 100 && Admits("leaker", Leases + granted); granted++)
        {
            grants.Begin(tenant: 0, "leaker");
            grants.End(tenant: 0, "leaker", new LeaseId(granted + 1));
        }

        Assert.Equal(11, granted);
        Assert.True(Admits("other", Leases + granted));
        Assert.False(Admits("other", 320));
        haveEnded = true;
        Assert.True(Admits("leaker", Leases));

        bool Admits(string client, int leases) => new SharedLimit(320).Admits(leases, grants.CountsOf(tenant: 0, client).FromReserve);
    }

    [Fact]
    public void A_grant_counts_before_it_is_answered_and_not_after_it_has_failed()
    {
        var grants = new LeaseGrants(static _ => false);
        grants.Begin(tenant: 1, "a");
        grants.Begin(tenant: 2, client: null);
        Assert.Equal(new LeaseCounts(Pending: 2, PendingOfTenant: 1, FromReserve: 1), grants.CountsOf(tenant: 1, "a"));

        grants.End(tenant: 1, "a", LeaseId.None);
        Assert.Equal(new LeaseCounts(Pending: 1, PendingOfTenant: 0, FromReserve: 0), grants.CountsOf(tenant: 1, "a"));
    }
}
