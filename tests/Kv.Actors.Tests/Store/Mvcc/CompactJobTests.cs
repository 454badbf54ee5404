using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

public sealed class CompactJobTests
{
    private const int Keys = 20_000;

    private readonly MvccStore _store = new();

    public CompactJobTests()
    {
        PutAll();
        CompactAll();
    }

    /// <summary>Few changes are found in the history, and many by a scan. Writes and further compactions come between the steps.</summary>
    [Theory]
    [InlineData(1, 100)]
    [InlineData(2, 1000)]
    [InlineData(3, 5000)]
    public void Exactly_the_superseded_records_are_removed_and_counts_stay_right(int seed, int mostChanges)
    {
        var random = new Random(seed);
        for (var round = 0; round < 10; round++)
        {
            var kept = _store.Root;
            for (var compaction = 0; compaction < 3; compaction++)
            {
                Change(random, random.Next(mostChanges));
                kept = _store.Publish();
                Change(random, random.Next(mostChanges));
                _store.Compact(kept.CurrentRevision);
                _store.CompactStep(random.Next(mostChanges));
            }

            while (_store.CompactStep(20))
            {
                Change(random, 2);
                _store.Publish();
            }

            var root = _store.Publish();
            Assert.Equal(root.Records().Count(), root.Stats.Records);
            var counted = root.Range(new RangeQuery(KeyRange.All) { Revision = kept.CurrentRevision, CountOnly = true }).Value!;
            Assert.Equal(kept.Stats.Keys, counted.Count);
        }
    }

    [Fact]
    public void A_compaction_of_one_change_does_not_scan_the_keys()
    {
        Put(0);
        _store.Compact(_store.CurrentRevision);

        Assert.False(_store.CompactStep(5));
    }

    /// <summary>In the order of the history, each key costs a copy of its leaf: more than a kilobyte.</summary>
    [Fact]
    public void A_compaction_of_scattered_changes_copies_few_nodes()
    {
        PutAll();
        var before = GC.GetAllocatedBytesForCurrentThread();

        CompactAll();

        Assert.Equal(Keys, _store.Stats.Records);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Keys * 400);
    }

    private static byte[] Key(int number) => [(byte)number, (byte)(number >> 8)];

    private void CompactAll()
    {
        _store.Compact(_store.CurrentRevision);
        while (_store.CompactStep(200))
        {
            _store.Publish();
        }
    }

    private void PutAll()
    {
        for (var key = 0; key < Keys; key++)
        {
            Put(key);
        }
    }

    private void Put(int key)
    {
        var txn = _store.BeginTxn();
        txn.Put(Key(key), default, LeaseId.None);
        txn.End();
    }

    private void Change(Random random, int times)
    {
        for (var i = 0; i < times; i++)
        {
            var txn = _store.BeginTxn();
            txn.Put(Key(random.Next(300)), default, LeaseId.None);
            txn.DeleteRange(KeyRange.One(Key(random.Next(300))));
            txn.End();
        }
    }
}
