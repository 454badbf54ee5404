using Kv.Persistence.GarbageCollection;

namespace Kv.Persistence.Tests.GarbageCollection;

/// <summary>Runs without other tests, because it starts collections.</summary>
[Collection(NoGcScopeTests.Name)]
public sealed class PauseLogTests
{
    private readonly PauseLog _log = new();

    private IEnumerable<double> Milliseconds => _log.ToArray().Select(static pause => pause.TotalMilliseconds).Order();

    [Fact]
    public void Collections_that_are_reported_together_share_their_time()
    {
        _log.Add(1, TimeSpan.FromMilliseconds(5));
        _log.Add(1, TimeSpan.FromMilliseconds(6));             // the last pause of a background collection
        _log.Add(3, TimeSpan.FromMilliseconds(9));

        Assert.Equal([2, 2, 5], Milliseconds);
    }

    [Fact]
    public void Only_the_latest_pauses_are_kept()
    {
        _log.Add(1, TimeSpan.FromMilliseconds(500));
        _log.Add(1001, TimeSpan.FromMilliseconds(1500));

        Assert.Equal(Enumerable.Repeat(1.0, PauseLog.Capacity), Milliseconds);
    }

    [Fact]
    public void The_log_of_the_process_follows_each_young_collection()
    {
        var log = PauseLog.OfProcess;
        for (var i = 0; i < 5; i++)
        {
            GC.WaitForPendingFinalizers();
            var before = log.ToArray();

            GC.Collect(0);
            GC.WaitForPendingFinalizers();

            Assert.NotEqual(before, log.ToArray());
        }
    }
}
