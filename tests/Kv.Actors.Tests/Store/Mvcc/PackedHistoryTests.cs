using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Testing;
using Kv.Testing.Pools;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

/// <summary>Tests histories of several chunks, in which superseded versions are packed.</summary>
public sealed class PackedHistoryTests
{
    private readonly MvccStore _store = new();

    [Fact]
    public void A_bit_table_returns_numbers_of_every_width() => Assert.All(TestSeeds.Of(200, 5000), static seed =>
    {
        var random = new Random(seed);
        var shifts = Enumerable.Range(0, random.Next(1, 8)).Select(_ => random.Next(64)).ToArray();
        var rows = random.Next(1, 70);
        var cells = Enumerable.Range(0, rows).SelectMany(_ => shifts.Select(shift => random.NextInt64(long.MinValue, long.MaxValue) >> shift)).ToArray();

        var table = new BitTable(cells, shifts.Length);

        Assert.Equal(cells, Enumerable.Range(0, cells.Length).Select(cell => table[cell / shifts.Length, cell % shifts.Length]));
    });

    [Fact]
    public void A_published_root_stays_whole_whichever_rent_fails() => Assert.True(PoolCheck.FailEachRent(static () =>
    {
        var store = new MvccStore();
        var random = new Random(1);
        List<Change> written = [];
        Write(store, random, 10, HistoryChunk.Length / 4, written);
        var root = store.Publish();

        var failure = Record.Exception(() => Write(store, random, 10, 2 * HistoryChunk.Length, written));

        Assert.True(failure is null or InsufficientMemoryException, failure?.ToString());
        AssertReads(root, written, root.CurrentRevision);
    }) >= 4);

    [Fact]
    public void Every_root_reads_what_was_written_after_later_writes_moves_and_compactions() => Assert.All(TestSeeds.Of(4, 200), static seed =>
    {
        var (random, store) = (new Random(seed), new MvccStore());
        var keys = random.Next(2, 250);
        List<Change> written = [];
        List<MvccRoot> roots = [];
        for (var step = 0; step < 12; step++)
        {
            Write(store, random, keys, random.Next(100, 900), written);
            if (random.Next(3) == 0)
            {
                store.Compact(random.NextInt64(store.CompactRevision + 1, store.CurrentRevision + 1));
            }

            store.CompactStep(random.Next(3000));
            roots.Add(store.Publish());
            MoveAll(roots[random.Next(roots.Count)]);
        }

        Assert.Contains(roots.SelectMany(static root => root.Records()), static record => record.IsPacked);
        roots.Add(new MvccStore().Restore(store.Root.StoredAfter(default).Select(Clone), store.CompactRevision));
        Assert.All(roots, root => AssertReads(root, written, random.NextInt64(Math.Max(1, root.CompactRevision), root.CurrentRevision + 1)));
    });

    [Fact]
    public void Every_object_for_a_version_finds_a_value_that_another_has_moved()
    {
        Put(3 * HistoryChunk.Length);
        var original = _store.TakeChanges()[500];
        var before = _store.Publish();
        var copy = before.History[500];
        Assert.NotSame(original, copy);
        Assert.Equal(original, copy);
        _store.Compact(copy.ModRevision);
        _store.CompactStep(int.MaxValue);
        var unpacked = _store.Publish().History[0];

        var moved = Move(copy);

        Assert.All([original, copy, unpacked], version => Assert.Same(moved, version.Place.Holder));
    }

    /// <summary>The arrays stand for files, whose space would not return.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_store_keeps_no_array_whose_value_was_moved_or_compacted(bool compacts)
    {
        var left = LeaveArrays(compacts);

        GC.Collect();

        Assert.DoesNotContain(left, static array => array.IsAlive);
    }

    [Fact]
    public async Task No_move_is_lost_while_the_writer_packs_and_unpacks_the_same_versions()
    {
        for (var round = 0; round < 30; round++)
        {
            Put(700);
            var root = _store.Publish();
            var moving = Task.Run(() => MoveAll(root), TestContext.Current.CancellationToken);
            Put(700);
            _store.Compact(root.CurrentRevision - 300);
            _store.CompactStep(int.MaxValue);
            var moved = await moving;

            var remaining = _store.Publish().Records().Where(record => record.ModRevision <= root.CurrentRevision);
            Assert.All(remaining, record => Assert.Same(moved[record.Revision], record.Place.Holder));
        }
    }

    private static void Write(MvccStore store, Random random, int keys, int transactions, List<Change> written)
    {
        for (var i = 0; i < transactions; i++)
        {
            var txn = store.BeginTxnAt(store.CurrentRevision + (random.Next(500) == 0 ? 1L << 40 : 1));
            txn.Delete([(byte)random.Next(keys)]);
            var valueBytes = random.Next(300) == 0 ? HistoryChunk.MaxValueBytes + random.Next(2) : random.Next(6);
            var lease = random.Next(4) == 0 ? new LeaseId(random.NextInt64(long.MinValue, long.MaxValue)) : LeaseId.None;
            txn.Put([(byte)random.Next(keys)], random.GetItems("abcdef"u8, valueBytes), lease);
            txn.End();
            written.AddRange(store.TakeChanges().Select(Change.Of));
        }
    }

    private static void AssertReads(MvccRoot root, List<Change> written, long revision)
    {
        var known = written.FindAll(change => change.Revision.Main <= root.CurrentRevision);
        var kept = NewestAt(root.CompactRevision).Where(change => change.Version > 0 || change.Revision.Main == root.CompactRevision);
        var later = known.Where(change => change.Revision.Main > root.CompactRevision);
        Assert.True(kept.OrderBy(static change => change.Revision).Concat(later).SequenceEqual(root.Records().Select(Change.Of)));

        var live = NewestAt(revision).Where(static change => change.Version > 0).OrderBy(static change => change.Key);
        Assert.Equal(live, root.Range(new RangeQuery(KeyRange.All) { Revision = revision }).Value!.Kvs.ToArray().Select(Change.Of));

        var stored = root.StoredAfter(default);
        Assert.Equal((root.Stats.Records, root.Stats.KeyMemoryBytes), (stored.Count, KeyCensus.Of(stored).Bytes));
        Assert.True(stored.All(record => record.Equals(root.FindRecord(record.Key, record.Revision))));
        var again = new RecordList(root);
        again.AddRange(stored);
        Assert.True(again.SequenceEqual(stored));

        IEnumerable<Change> NewestAt(long main) =>
            known.Where(change => change.Revision.Main <= main).GroupBy(static change => change.Key, static (_, versions) => versions.Last());
    }

    private static KeyVersion Clone(KeyVersion record) =>
        new([.. record.Key], record.ReadValue().ToArray(), record.Revision, record.CreateRevision, record.Version, record.Lease);

    private static Dictionary<Revision, byte[]> MoveAll(MvccRoot root) => root.StoredAfter(default).ToDictionary(static record => record.Revision, Move);

    private static byte[] Move(KeyVersion record)
    {
        byte[] array = [0, .. record.ReadValue().Span];
        record.MoveValue(new ValuePlace(array, 1, record.ValueLength));
        return array;
    }

    /// <summary>Each key gets three versions after the compaction's revision, so the compaction itself does not visit their leaves.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private List<WeakReference> LeaveArrays(bool compacts)
    {
        Put(300);
        var revision = _store.CurrentRevision;
        for (var key = 10; key < 256; key++)
        {
            Put(count: 3, key);
        }

        _store.TakeChanges();
        var arrays = MoveAll(_store.Publish());
        if (compacts)
        {
            _store.Compact(revision);
            _store.CompactStep(int.MaxValue);
        }

        MoveAll(_store.Publish());
        return [.. arrays.Values.Select(static array => new WeakReference(array))];
    }

    private void Put(int count, int? key = null)
    {
        for (var i = 0; i < count; i++)
        {
            var txn = _store.BeginTxn();
            txn.Put([(byte)(key ?? (i % 10))], BitConverter.GetBytes(i), LeaseId.None);
            txn.End();
            _store.Publish();
        }
    }

    private sealed record Change(byte Key, Revision Revision, long CreateRevision, long Version, LeaseId Lease, string Value, uint Checksum)
    {
        public static Change Of(KeyVersion kv) =>
            new(kv.Key[0], kv.Revision, kv.CreateRevision, kv.Version, kv.Lease, Convert.ToHexString(kv.ReadValue().Span), kv.Checksum);
    }
}
