using Kv.Actors.Watch;
using Xunit;

namespace Kv.Actors.Tests.Watch;

/// <summary>Tests how much history a stream reads for watchers that start in the past.</summary>
public sealed class UnsyncedWatchersTests
{
    private const int Watchers = 1000, Changes = 4000, Scan = 50;
    private readonly FakeStore _store = new();

    /// <summary>
    /// Regression: after a member's restart a client recreated a thousand idle watchers, and each read all changes since. That was a billion reads,
    /// on the thread shared by all streams.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]                     // as etcd's client for Go does: it waits for each answer, and the stream reads history meanwhile
    public void A_thousand_watchers_that_resume_in_the_past_read_history_a_few_times(bool oneByOne)
    {
        for (var i = 0; i < Changes; i++)
        {
            _store.Write($"k{i % Watchers}={i}", "quiet=1");
        }

        var stream = new Harness(_store, new WatchLimits { CatchUpScan = Scan, CatchUpRevisions = 100_000, QueueBytes = 100_000_000 });
        var responses = new List<WatchResponse>();
        for (var i = 0; i < Watchers; i++)
        {
            stream.Create(Harness.Spec($"k{i}", start: 2 + (i * 3)));
            if (oneByOne)
            {
                responses.AddRange(stream.Read());
                responses.AddRange(stream.Read());
            }
        }

        responses.AddRange(stream.ReadAll());
        var seen = responses.ToLookup(static response => response.WatchId, static response => response.Events().Select(static one => one.Batch.Revision));
        for (var i = 0; i < Watchers; i++)
        {
            var expected = Enumerable.Range(0, Changes / Watchers).Select(round => 2L + i + (round * Watchers)).Where(revision => revision >= 2 + (i * 3));
            Assert.Equal(expected, seen[i].SelectMany(static revisions => revisions));
        }

        Assert.InRange(_store.Root.Looks, 2 * Changes, (40 * Changes) + (oneByOne ? 10 * Scan * Watchers : 0));
    }

    [Fact]
    public void A_watcher_that_is_slightly_behind_does_not_wait_for_many_that_are_far_behind()
    {
        for (var i = 0; i < Changes; i++)
        {
            _store.Write($"k={i}");
        }

        var stream = new Harness(_store, new WatchLimits { CatchUpScan = Scan });
        for (var i = 0; i < 20; i++)
        {
            stream.Create(Harness.Spec("k", start: 2 + i));
        }

        stream.Create(Harness.Spec("k", start: Changes) with { WatchId = 77 }).Read();
        Assert.Contains(Enumerable.Range(0, 3).SelectMany(_ => stream.Read()), static response => response.WatchId == 77);
    }
}
