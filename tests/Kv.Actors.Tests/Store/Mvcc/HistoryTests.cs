using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

public sealed class HistoryTests
{
    private readonly MvccStore _store = new();

    [Fact]
    public void The_history_begins_at_a_finished_compaction_and_earlier_roots_keep_theirs()
    {
        var random = new Random(1);
        var roots = new List<(MvccRoot Root, long First)>();
        for (var step = 0; step < 40; step++)
        {
            Put(random.Next(4) * 512);
            _store.Compact(_store.CurrentRevision + 1 - random.Next(1, 4) - (random.Next(3) * 512));
            _store.CompactStep(int.MaxValue);
            roots.Add((_store.Publish(), Math.Max(2, _store.CompactRevision)));
        }

        foreach (var (root, first) in roots)
        {
            Assert.Equal(
                Enumerable.Range((int)first, (int)(root.CurrentRevision - first + 1)),
                root.ReadHistory(0, int.MaxValue, long.MaxValue).Select(static change => (int)change.ModRevision));
        }
    }

    [Fact]
    public void The_last_record_is_known_when_the_history_is_empty()
    {
        Put(3);
        _store.SkipTo(1000, keepsHistory: false);
        _store.CompactStep();
        Assert.Equal((0, new Revision(4, 0)), (_store.Publish().History.Count, _store.LastRecord));
    }

    /// <summary>A removed version would keep its value in memory, or the file that holds it open.</summary>
    [Fact]
    public void No_version_that_a_compaction_has_removed_stays_in_memory()
    {
        var removed = PutAndCompact();
        GC.Collect();
        Assert.DoesNotContain(removed, static version => version.IsAlive);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private List<WeakReference> PutAndCompact()
    {
        Put(1500);
        var removed = _store.TakeChanges().SkipLast(10).Select(static change => new WeakReference(change)).ToList();
        _store.Publish();
        _store.Compact(_store.CurrentRevision);
        _store.CompactStep(int.MaxValue);
        Assert.Equal(10, _store.Publish().Stats.Records);
        return removed;
    }

    private void Put(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var txn = _store.BeginTxn();
            txn.Put([(byte)(i % 10)], default, LeaseId.None);
            txn.End();
        }
    }
}
