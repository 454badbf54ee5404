using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

/// <summary>Followers that lag a little are served from memory, and a member that gets a snapshot needs no second one.</summary>
public sealed class LogRetentionTests
{
    private readonly LogRetention _retention = new(catchUpEntries: 10, catchUpBytes: 1 << 20, snapshotBytes: 1000);

    [Theory]
    [InlineData(1, 21, 0)]
    [InlineData(1, 22, 12)]
    [InlineData(13, 33, 0)]
    [InlineData(13, 100, 90)]
    public void Entries_are_dropped_in_batches_and_the_latest_stay(ulong first, ulong applied, ulong last) =>
        Assert.Equal(last, _retention.LastObsolete(first, applied, isAlone: false));

    [Fact]
    public void At_most_a_thousand_stay_beyond_those_wanted()
    {
        var retention = new LogRetention(catchUpEntries: 5000, catchUpBytes: 1 << 20, snapshotBytes: 1000);
        Assert.Equal(0UL, retention.LastObsolete(1, 6001, isAlone: false));
        Assert.Equal(1002UL, retention.LastObsolete(1, 6002, isAlone: false));
    }

    [Fact]
    public void A_member_without_others_keeps_few()
    {
        var retention = new LogRetention(catchUpEntries: 5000, catchUpBytes: 1 << 20, snapshotBytes: 1000);
        Assert.Equal(936UL, retention.LastObsolete(1, 1000, isAlone: true));
        Assert.Equal(90UL, _retention.LastObsolete(1, 100, isAlone: true));
    }

    [Fact]
    public void Entries_after_a_snapshot_in_transit_are_kept_up_to_a_size()
    {
        _retention.Hold(40);
        Assert.Equal(40UL, _retention.LastObsolete(1, 100, isAlone: false));
        Assert.Equal(12UL, _retention.LastObsolete(1, 22, isAlone: false));
        _retention.Committed(Entries(900));
        Assert.Equal(40UL, _retention.LastObsolete(1, 100, isAlone: false));
        _retention.Committed(Entries(900));
        Assert.Equal(90UL, _retention.LastObsolete(1, 100, isAlone: false));
    }

    [Fact]
    public void A_delivered_snapshot_retains_no_entries()
    {
        _retention.Hold(40);
        _retention.Hold(0);
        _retention.Committed(Entries(10));
        Assert.Equal(90UL, _retention.LastObsolete(1, 100, isAlone: false));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 50_000)]
    [InlineData(3, 1_000_000)]
    public void Large_entries_are_kept_up_to_a_size(int seed, int catchUpBytes)
    {
        var (random, retention) = (new Random(seed), new LogRetention(catchUpEntries: 5000, catchUpBytes, snapshotBytes: 1000));
        var (log, first, applied) = (new List<Entry>(), 1, 0);
        while (log.Count < 1000)
        {
            log.Add(new Entry(1, (ulong)log.Count + 1, EntryType.Normal, new byte[random.Next(10_000)]));
            retention.Committed(new LogSlice(log[^1]));
            applied = random.Next(5) == 0 ? random.Next(applied, log.Count + 1) : applied;
            first = Math.Max(first, (int)retention.LastObsolete((ulong)first, (ulong)applied, isAlone: false) + 1);
            var kept = log[(first - 1)..applied].Sum(static entry => entry.Size);
            Assert.InRange(kept, first == 1 ? 0 : catchUpBytes, catchUpBytes + (catchUpBytes / 8) + 10_100);
        }

        Assert.True(first > 500);
    }

    [Fact]
    public void A_snapshot_in_transit_keeps_entries_beyond_the_size()
    {
        var retention = new LogRetention(catchUpEntries: 5000, catchUpBytes: 1000, snapshotBytes: 100_000);
        retention.Hold(2);
        retention.Committed(new LogSlice([.. Enumerable.Range(1, 10).Select(static i => new Entry(1, (ulong)i, EntryType.Normal, new byte[1000]))]));
        Assert.Equal(2UL, retention.LastObsolete(1, 10, isAlone: false));
        retention.Hold(0);
        Assert.Equal(9UL, retention.LastObsolete(3, 10, isAlone: false));
    }

    private static LogSlice Entries(int bytes) => new(new Entry(1, 1, EntryType.Normal, new byte[bytes]));
}
