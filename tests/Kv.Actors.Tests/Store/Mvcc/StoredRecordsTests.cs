using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

/// <summary>The view of a store that incremental checkpoints use: its stored records, and the log of removed ones.</summary>
public sealed class StoredRecordsTests
{
    private readonly MvccStore _store = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void An_earlier_root_minus_the_removals_plus_the_new_records_is_the_later_root(int seed)
    {
        var random = new Random(seed);
        List<MvccRoot> roots = [_store.Root];
        for (var step = 0; step < 400; step++)
        {
            Change(random);
            var (earlier, later) = (roots[Math.Max(0, roots.Count - 1 - random.Next(20))], _store.Publish());
            roots.Add(later);
            var removed = new List<RemovedRecord>();
            Assert.Same(earlier.Removals, later.Removals);
            Assert.True(later.Removals.TryRead(earlier.RemovalCount, later.RemovalCount, removed));
            var gone = removed.ToDictionary(static record => record.Revision, static record => record.Bytes);
            var (before, now) = (earlier.StoredAfter(default), later.StoredAfter(default));
            var added = later.StoredAfter(before.Count == 0 ? default : before[^1].Revision);

            Assert.Equal(before.Where(record => !gone.ContainsKey(record.Revision)).Concat(added), now);
            Assert.Equal((later.Stats.Records, later.Stats.RecordBytes), (now.Count, now.Sum(static record => (long)KvWire.BoltBytes(record))));
            foreach (var record in before)
            {
                var isGone = gone.TryGetValue(record.Revision, out var bytes);
                Assert.Equal(isGone ? null : record, later.FindRecord(record.Key, record.Revision));
                Assert.Equal(isGone ? KvWire.BoltBytes(record) : 0, bytes);
            }

            var after = new Revision(later.CompactRevision + random.Next(-1, 2), random.Next(3));
            Assert.Equal(now.Where(record => record.Revision > after), later.StoredAfter(after));
        }

        Assert.True(_store.Root.RemovalCount > 100);
    }

    [Fact]
    public void A_restore_begins_a_new_log_with_the_records_that_it_drops()
    {
        KeyVersion[] records = [Version(1, 2, 0), Version(1, 3, 0), Version(2, 4, 0)];
        var old = _store.Root.Removals;
        var root = _store.Restore(records, 4);

        var removed = new List<RemovedRecord>();
        Assert.NotSame(old, root.Removals);
        Assert.True(root.Removals.TryRead(0, root.RemovalCount, removed));
        Assert.Equal([new RemovedRecord(2, 0, KvWire.BoltBytes(records[0]))], removed);
        Assert.Equal(records[1..], root.StoredAfter(default));
    }

    [Theory]
    [InlineData(MvccStore.MinRetainedRemovals, true)]
    [InlineData(MvccStore.MinRetainedRemovals + 1, false)]
    public void The_store_empties_a_log_that_is_too_long(int removals, bool isKept)
    {
        var root = _store.Restore(Enumerable.Range(2, removals + 1).Select(static main => Version(1, main, 0)), removals + 2);

        Assert.Equal(removals, root.RemovalCount);
        Assert.Equal(isKept, root.Removals.TryRead(removals - 1, removals, []));
    }

    [Fact]
    public void The_log_returns_every_range_that_was_not_dropped()
    {
        var (random, log, start, end) = (new Random(4), new RemovalLog(), 0, 0);
        for (var step = 0; step < 200; step++)
        {
            for (var more = random.Next(3) * 512; more > 0; more--)
            {
                log.Add(new RemovedRecord(end++, 0, 1));
            }

            var drop = random.Next(3) == 0 ? end : random.Next(end + 1);
            var (from, read) = (random.Next(Math.Max(0, start - 100), end + 1), new List<RemovedRecord>());
            var to = random.Next(from, end + 1);
            var isWhole = from >= start || from == to;
            Assert.Equal(isWhole, log.TryRead(from, to, read));
            Assert.Equal(Enumerable.Range(from, isWhole ? to - from : 0), read.Select(static record => (int)record.Main));
            log.DropBefore(drop);
            start = Math.Max(start, drop);
            Assert.Equal(end - start, log.Retained);
        }
    }

    [Theory]
    [InlineData(1000L, 1)]
    [InlineData(1_000_000_000_000L, 1000)]
    [InlineData(long.MaxValue, int.MaxValue)]
    public void Records_are_sorted_by_revisions_of_any_size(long mains, int subs)
    {
        var random = new Random(5);
        var records = Enumerable.Range(0, 500).Select(_ => Version(1, 1 + (mains / 50 * random.Next(50)), random.Next(subs))).ToArray();
        var expected = records.Select(static record => record.Revision).Order().ToList();
        RevisionOrder.Sort(records);
        Assert.Equal(expected, records.Select(static record => record.Revision));
    }

    private static KeyVersion Version(byte key, long main, int sub) => new([key], new byte[3], new Revision(main, sub), main, 1, LeaseId.None);

    private void Change(Random random)
    {
        var txn = _store.BeginTxn();
        for (var changes = random.Next(5); changes > 0; changes--)
        {
            byte[] key = [(byte)random.Next(random.Next(2) == 0 ? 3 : 80)];   // some transactions change a key twice
            if (random.Next(4) == 0)
            {
                txn.DeleteRange(KeyRange.One(key));
            }
            else
            {
                txn.Put(key, new byte[random.Next(200)], LeaseId.None);
            }
        }

        txn.End();
        if (random.Next(100) == 0)
        {
            _store.SkipTo(_store.CurrentRevision + 1_000_000_000_000, keepsHistory: false);
        }
        else if (random.Next(8) == 0)
        {
            _store.Compact(_store.CurrentRevision - random.Next(4));
        }

        _store.CompactStep(random.Next(12));
    }
}
