using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Actors.Tenants.Claims;
using Kv.Actors.Tenants.Definitions;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Tenants.Claims;

public sealed class EarlyCompactionTests
{
    private readonly TenantMachine _store = new();
    private readonly EarlyCompaction _early = new();
    private MonotonicTime _now;

    [Fact]
    public void Steady_writes_stay_below_the_alert_with_few_compactions()
    {
        var limit = new KeyMemoryLimit(100_000, Owner: null);
        var compactions = 0;
        for (var second = 0; second < 5000; second++)
        {
            compactions += Write("k", limit) ? 1 : 0;
            Assert.InRange(limit.UsedBy(_store.Root.Kv.Stats), compactions == 0 ? 0 : 30_000, 75_000);
        }

        Assert.InRange(compactions, 1, 12);
    }

    [Fact]
    public void Five_minutes_stay_even_if_they_do_not_fit()
    {
        for (var second = 1; second < 1000; second++)
        {
            Write("k", new KeyMemoryLimit(1000, Owner: null));
            Assert.InRange(_store.Root.Kv.CurrentRevision - _store.Root.Kv.CompactRevision, Math.Min(second, 300), 360);
        }
    }

    [Fact]
    public void Live_keys_alone_cause_no_compaction() =>
        Assert.All(Enumerable.Range(0, 500), number => Assert.False(Write($"k{number}", new KeyMemoryLimit(1000, Owner: null))));

    [Fact]
    public void Without_an_operators_retention_only_the_tenants_periods_are_shortened()
    {
        var claims = new HistoryClaims(TimeSpan.FromHours(1), retention: TimeSpan.Zero, retainedRevisions: 0);
        Assert.All(Enumerable.Range(0, 20), _ => Assert.Equal(KvError.None, _store.Apply(Put("k", "v"))));
        Assert.Null(claims.ShortenedTo(15, _store.Root, _now));

        _store.Edit(new TenantEdit("add", "web", ["consul/kv/web/"]));
        Assert.Equal(15, claims.ShortenedTo(15, _store.Root, _now)?.Revision);
        _store.Edit(new TenantEdit("add", "a", ["a/"], HistorySeconds: 3600));
        Assert.Equal(15, claims.ShortenedTo(15, _store.Root, _now)?.Revision);
        _store.Edit(new TenantEdit("add", "b", ["b/"]));
        Assert.Null(claims.ShortenedTo(15, _store.Root, _now));
        _store.Release("b", 10);
        Assert.Equal(10, claims.ShortenedTo(15, _store.Root, _now)?.Revision);
    }

    /// <summary>Creates the revision of the next second, and returns whether a compaction has followed.</summary>
    private bool Write(string key, KeyMemoryLimit limit)
    {
        _now = _now.Plus(TimeSpan.FromSeconds(1));
        _store.Machine.Store.CompactStep(int.MaxValue);
        _store.Apply(Put(key, "v"));
        return _early.Decide(_store.Root, limit, _now) is { } revision && _store.Apply(Compact(revision)) == KvError.None;
    }
}
