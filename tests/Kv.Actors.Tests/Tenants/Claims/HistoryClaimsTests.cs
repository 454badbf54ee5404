using Kv.Actors.Model;
using Kv.Actors.Tenants.Claims;
using Kv.Actors.Tenants.Definitions;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Tenants.Claims;

public sealed class HistoryClaimsTests
{
    private readonly TenantMachine _store = new();
    private HistoryClaims _claims = new(maxClaim: TimeSpan.FromSeconds(100), retention: TimeSpan.Zero, retainedRevisions: 0);
    private MonotonicTime _now;

    private HistoryClaim? Next => _claims.NextCompaction(_store.Root, _now, new FullTenants(_claims).NeedsCompaction(_store.Root));

    [Fact]
    public void The_store_is_compacted_to_the_oldest_compaction_of_all_tenants()
    {
        _store.Edit(new TenantEdit("add", "a", ["a/"]));
        _store.Edit(new TenantEdit("add", "b", ["b/"]));
        _store.Edit(new TenantEdit("add", "web", ["consul/kv/web/"]));
        WriteFor(20);

        _store.Release("a", 15);
        Assert.Null(Next);
        _store.Release("b", 10);
        Assert.Equal(new HistoryClaim(10, "tenant b"), Next);
        Assert.Equal((KvError.Compacted, KvError.FutureRev), (_store.Release("b", 10), _store.Release("b", 99)));
    }

    [Fact]
    public void The_claim_of_a_tenant_that_never_compacts_lapses()
    {
        _store.Edit(new TenantEdit("add", "a", ["a/"]));
        WriteFor(99);
        Assert.Null(Next);

        WriteFor(100);
        Assert.InRange(Next!.Revision, 84, 100);
    }

    [Theory]
    [InlineData(200, 0, 0, "--history of tenant a")]
    [InlineData(0, 200, 0, "--auto-compaction-retention")]
    [InlineData(0, 0, 140, "--auto-compaction-retention")]
    public void A_period_is_kept_although_the_tenant_compacts(int history, int retention, int revisions, string claimant)
    {
        _claims = new HistoryClaims(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(retention), revisions);
        _store.Edit(new TenantEdit("add", "a", ["a/"], HistorySeconds: history));
        WriteFor(299);
        _store.Release("a", 300);

        Assert.Equal(claimant, Next!.Claimant);
        Assert.InRange(Next.Revision, 67, 100);
    }

    [Fact]
    public void Without_claims_history_stays_until_a_tenant_needs_the_space()
    {
        _store.Edit(new TenantEdit("add", "web", ["consul/kv/web/"], QuotaBytes: 5000));
        WriteFor(10, "consul/kv/web/k");
        Assert.Null(Next);

        WriteFor(15, "consul/kv/web/k");
        Assert.Equal(25, Next!.Revision);
    }

    [Fact]
    public void A_tenant_that_is_nearly_full_of_live_data_takes_no_history_from_others()
    {
        _store.Edit(new TenantEdit("add", "web", ["consul/kv/web/"], QuotaBytes: 5000));
        _store.Apply(Put("consul/kv/web/k", new string('v', 4500)));
        WriteFor(10);

        Assert.Null(Next);
    }

    [Fact]
    public void Others_are_named_only_if_a_tenant_would_have_room_without_their_claims()
    {
        var full = new FullTenants(_claims);
        _store.Edit(new TenantEdit("add", "a", ["a/"], QuotaBytes: 1000));
        _store.Edit(new TenantEdit("add", "b", ["b/"]));
        WriteFor(20);
        _store.Release("a", 5);
        Assert.Null(Assert.Single(full.Find(_store.Root, _now)).Claimant);

        _store.Release("a", 20);
        Assert.Equal("tenant b", Assert.Single(full.Find(_store.Root, _now)).Claimant);
    }

    [Fact]
    public void Few_samples_give_any_period_to_within_a_sixth_and_never_less()
    {
        var samples = new RevisionSamples();
        for (var second = 1; second < 50_000; second++)
        {
            _now = _now.Plus(TimeSpan.FromSeconds(1));
            samples.Add(_now, second);
            var age = Math.Max(100, second / 2);
            Assert.InRange(second - samples.Before(TimeSpan.FromSeconds(age), _now), Math.Min(age, second), age * 7 / 6);
        }

        Assert.InRange(samples.Count, 1, 400);
    }

    /// <summary>Creates one revision a second.</summary>
    private void WriteFor(int seconds, string key = "a/k")
    {
        for (var i = 0; i < seconds; i++)
        {
            _now = _now.Plus(TimeSpan.FromSeconds(1));
            _store.Apply(Put(key, new string('v', 100)));
            _claims.Oldest(_store.Root, _now);
        }
    }
}
