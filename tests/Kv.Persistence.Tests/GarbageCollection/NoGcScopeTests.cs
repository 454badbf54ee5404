using Kv.Persistence.GarbageCollection;

namespace Kv.Persistence.Tests.GarbageCollection;

/// <summary>Tests of the no-GC region that hold in a process with other tests. Not parallel, as the region affects the whole process.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
[Collection(Name)]
public sealed class NoGcScopeTests : IDisposable
{
    internal const string Name = "loading heap";

    public NoGcScopeTests() => ProcessOwner.IsServer = true;

    public void Dispose() => ProcessOwner.IsServer = false;

    [Fact]
    public void An_embedded_member_does_not_suspend_the_collections_of_its_application()
    {
        ProcessOwner.IsServer = false;
        using var heap = NoGcScope.Begin(5 << 20);
        Assert.NotEqual(System.Runtime.GCLatencyMode.NoGCRegion, System.Runtime.GCSettings.LatencyMode);
    }

    [Fact]
    public void A_small_load_does_not_start_a_region()
    {
        using var heap = NoGcScope.Begin(1000);
        Assert.False(heap.IsActive);
    }

    [Fact]
    public void Only_one_load_at_a_time_suspends_collection()
    {
        for (var i = 0; i < 3; i++)
        {
            using var first = NoGcScope.Begin(5 << 20);
            using var second = NoGcScope.Begin(5 << 20);
            Assert.False(second.IsActive && first.IsActive);
        }
    }

    [Fact]
    public void A_load_that_exceeds_its_budget_ends_normally()
    {
        var kept = new List<byte[]>();
        using (NoGcScope.Begin(5 << 20))
        {
            for (var i = 0; i < 60; i++)
            {
                kept.Add(new byte[1 << 20]);
            }
        }

        Assert.Equal(60, kept.Count);
        Assert.NotEqual(System.Runtime.GCLatencyMode.NoGCRegion, System.Runtime.GCSettings.LatencyMode);
    }
}
