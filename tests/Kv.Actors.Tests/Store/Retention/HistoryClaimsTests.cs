using Kv.Actors.Model;
using Kv.Actors.Retention;
using Kv.Actors.Tenants.Claims;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tests.Tenants;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Retention;

public sealed class HistoryClaimsTests
{
    private readonly TenantMachine _store = new();
    private HistoryClaims _claims = new(RuleBench.Auto, maxClaim: TimeSpan.FromSeconds(100));
    private MonotonicTime _now;

    private HistoryClaim? Oldest => _claims.Oldest(_store.Root, _now);

    [Fact]
    public void The_oldest_claim_is_the_oldest_compaction_of_all_tenants()
    {
        _store.Edit(new TenantEdit("add", "a", ["a/"]));
        _store.Edit(new TenantEdit("add", "b", ["b/"]));
        _store.Edit(new TenantEdit("add", "web", ["consul/kv/web/"]));
        WriteFor(20);

        _store.Release("a", 15);
        Assert.Equal(new HistoryClaim(0, "tenant b"), Oldest);
        _store.Release("b", 10);
        Assert.Equal(new HistoryClaim(10, "tenant b"), Oldest);
        Assert.Null(_claims.OldestPromise(_store.Root, _now));
        Assert.Equal((KvError.Compacted, KvError.FutureRev), (_store.Release("b", 10), _store.Release("b", 99)));
    }

    [Fact]
    public void The_claim_of_a_tenant_that_never_compacts_lapses()
    {
        _store.Edit(new TenantEdit("add", "a", ["a/"]));
        WriteFor(99);
        Assert.Equal(0, Oldest!.Revision);

        WriteFor(100);
        Assert.InRange(Oldest!.Revision, 84, 100);
    }

    [Theory]
    [InlineData(200, 0, 0, "--history of tenant a")]
    [InlineData(0, 200, 0, "--auto-compaction-retention")]
    [InlineData(0, 0, 200, "--auto-compaction-retention")]
    public void A_period_is_kept_although_the_tenant_compacts(int history, int retention, int revisions, string claimant)
    {
        var promise = new HistoryRetention(RetentionKind.Promise, TimeSpan.FromSeconds(retention), revisions);
        _claims = new HistoryClaims(history > 0 ? RuleBench.Auto : promise, maxClaim: TimeSpan.FromSeconds(1));
        _store.Edit(new TenantEdit("add", "a", ["a/"], HistorySeconds: history));
        WriteFor(299);
        _store.Release("a", 300);

        Assert.Equal(claimant, Oldest!.Claimant);
        Assert.InRange(Oldest.Revision, 67, 100);
        Assert.Equal(Oldest, _claims.OldestPromise(_store.Root, _now));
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
    private void WriteFor(int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            _now = _now.Plus(TimeSpan.FromSeconds(1));
            _store.Apply(Put("a/k", new string('v', 100)));
            _claims.Samples.Add(_now, _store.Root.Kv.CurrentRevision);
        }
    }
}
