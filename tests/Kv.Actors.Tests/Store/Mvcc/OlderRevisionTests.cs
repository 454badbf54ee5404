using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

/// <summary>Tests lists in many parts at an older revision. Regression: each part scanned the rest of the range to count it.</summary>
public sealed class OlderRevisionTests
{
    /// <summary>One part for each key takes a fraction of a second, and many minutes if each part scans the rest.</summary>
    private const int ManyKeys = 300_000;

    private static readonly TimeSpan _hangLimit = TimeSpan.FromSeconds(20);
    private readonly MvccStore _store = new();

    [Fact]
    public void A_stream_takes_linear_time_even_if_every_key_has_changed_since()
    {
        var revision = Put(ManyKeys);
        Put(ManyKeys);
        using var hang = new CancellationTokenSource(_hangLimit);
        var pager = RangePager.Begin(_store.Root, new RangeQuery(KeyRange.All) { Revision = revision }, aimBytes: 1).Value!;
        var read = 0;
        while (!pager.IsDone && !hang.IsCancellationRequested)
        {
            var chunk = pager.Next();
            Assert.True(chunk.Kvs[0].ModRevision == revision);
            read += chunk.Kvs.Length;
        }

        Assert.Equal(ManyKeys, read);
        Assert.Equal(ManyKeys, pager.Count);
    }

    [Fact]
    public void The_pages_of_a_list_at_a_recent_revision_take_linear_time()
    {
        var revision = Put(ManyKeys);
        Put(1);
        using var hang = new CancellationTokenSource(_hangLimit);
        var read = 0;
        while (read < ManyKeys && !hang.IsCancellationRequested)
        {
            var page = _store.Root.Range(new RangeQuery(new KeyRange(Key(read), [0])) { Revision = revision, Limit = 1 }).Value!;
            Assert.True(page.Count == ManyKeys - read);
            read += page.Kvs.Length;
        }

        Assert.Equal(ManyKeys, read);
    }

    /// <summary>A count chooses between the history and a scan by this number, so that it never pays for both.</summary>
    [Fact]
    public void The_creations_after_each_position_are_counted_without_the_updates()
    {
        Put(1500);
        Put(2500);
        var history = _store.Root.History;
        var expected = 0;
        for (var first = history.Count - 1; first >= 0; first--)
        {
            expected += history[first].IsCreate ? 1 : 0;
            Assert.Equal(expected, history.EstimateCreationsAndDeletions(first));
        }

        Assert.Equal(2500, expected);
    }

    [Fact]
    public void A_count_is_the_same_as_when_its_revision_was_the_newest()
    {
        Put(5000);
        var range = new KeyRange(Key(10), Key(4000));
        var random = new Random(1);
        var counts = new Dictionary<long, long>();
        for (var step = 0; step < 100; step++)
        {
            var txn = _store.BeginTxn();
            txn.Put(Key(random.Next(30)), default, LeaseId.None);
            txn.DeleteRange(KeyRange.One(Key(random.Next(30))));
            txn.Put(Key(random.Next(30)), default, LeaseId.None);
            txn.End();
            var root = _store.Publish();
            counts[root.CurrentRevision] = root.Count(range);
            foreach (var (revision, count) in counts)
            {
                Assert.Equal(count, root.Range(new RangeQuery(range) { Revision = revision, CountOnly = true }).Value!.Count);
                Assert.Equal(count, root.Range(new RangeQuery(range) { Revision = revision, Limit = 3 }).Value!.Count);
            }
        }
    }

    private static byte[] Key(int number) => [(byte)(number >> 16), (byte)(number >> 8), (byte)number];

    private long Put(int keys)
    {
        var txn = _store.BeginTxn();
        for (var i = 0; i < keys; i++)
        {
            txn.Put(Key(i), default, LeaseId.None);
        }

        txn.End();
        return _store.Publish().CurrentRevision;
    }
}
