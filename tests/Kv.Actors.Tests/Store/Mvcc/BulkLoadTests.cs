using System.Text;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

/// <summary>A restore sorts its records and builds the tree bottom-up. A copy inserts them one by one, and serves as the model.</summary>
public sealed class BulkLoadTests
{
    [Theory]
    [InlineData(1, 0, 1)]
    [InlineData(2, 1, 1)]
    [InlineData(3, 300, 3)]
    [InlineData(4, 3000, 200)]
    [InlineData(5, 12_000, 20_000)]     // three levels
    public void A_restored_store_equals_one_that_inserted_each_record_also_after_more_changes(int seed, int changes, int keySpace)
    {
        var (random, source) = (new Random(seed), new MvccStore());
        Change(source, seed, changes, keySpace);
        var records = source.Publish().Records().ToList();
        foreach (var compact in new[] { -1, random.NextInt64(source.CurrentRevision + 1), source.CurrentRevision })
        {
            var (restored, copied) = (new MvccStore(), new MvccStore());
            var loaded = restored.Restore(records.Select(Clone), compact);
            copied.BeginCopy();
            records.ForEach(record => copied.Copy(Clone(record)));
            var model = copied.EndCopy(compact);
            AssertEqual(model, loaded);

            foreach (var store in new[] { restored, copied })
            {
                Change(store, seed + 100, changes / 4, keySpace);
                store.Compact(store.CurrentRevision);
                store.CompactStep(int.MaxValue);
            }

            AssertEqual(copied.Publish(), restored.Publish());
            AssertEqual(model, loaded);
        }
    }

    [Fact]
    public void Keys_that_extend_each_other_are_sorted_at_any_depth()
    {
        var lengths = Enumerable.Range(1, 3000).ToArray();
        new Random(6).Shuffle(lengths);
        var root = new MvccStore().Restore(lengths.Select(static (length, i) => KeyVersion.Tombstone(new byte[length], new Revision(2, i))), -1);

        Assert.All(lengths.Index(), each => Assert.NotNull(root.FindRecord(new byte[each.Item], new Revision(2, each.Index))));
    }

    private static void AssertEqual(MvccRoot expected, MvccRoot actual)
    {
        var stored = actual.StoredAfter(default);
        Assert.Equal((expected.Stats, expected.CurrentRevision, expected.RemovalCount), (actual.Stats, actual.CurrentRevision, actual.RemovalCount));
        Assert.Equal(Revisions(expected.StoredAfter(default)), Revisions(stored));
        Assert.Equal(Revisions(expected.ReadHistory(0, int.MaxValue, long.MaxValue)), Revisions(actual.ReadHistory(0, int.MaxValue, long.MaxValue)));
        Assert.Equal(Live(expected), Live(actual));
        foreach (var record in stored)
        {
            Assert.Equal(record, actual.FindRecord(record.Key, record.Revision));
            var from = new KeyRange(record.Key, [0]);
            Assert.True(expected.Count(from) == actual.Count(from));
        }

        Assert.All(
            stored.Where(static record => !record.IsTombstone).GroupBy(static record => record.Key, KeyComparer.Instance),
            static versions => Assert.True(versions.All(version => ReferenceEquals(version.Key, versions.Key))));

        static Revision[] Live(MvccRoot root) => Revisions(root.Range(new RangeQuery(KeyRange.All)).Value!.Kvs.ToArray());
        static Revision[] Revisions(IEnumerable<KeyVersion> records) => [.. records.Select(static record => record.Revision)];
    }

    private static KeyVersion Clone(KeyVersion record) =>
        new([.. record.Key], record.ReadValue().ToArray(), record.Revision, record.CreateRevision, record.Version, record.Lease);

    private static void Change(MvccStore store, int seed, int changes, int keySpace)
    {
        var (random, txn) = (new Random(seed), store.BeginTxn());
        for (var i = 0; i < changes; i++)
        {
            var key = Encoding.Latin1.GetBytes(Key(random.Next(keySpace)));
            if (random.Next(4) == 0)
            {
                txn.DeleteRange(KeyRange.One(key));
            }
            else
            {
                txn.Put(key, new byte[random.Next(4)], new LeaseId(random.Next(2)));
            }

            if (random.Next(2) == 0)
            {
                txn.End();
                txn = store.BeginTxn();
            }
        }

        txn.End();
    }

    /// <summary>Long shared prefixes, keys that differ only in their number of trailing zeros, and high bytes.</summary>
    private static string Key(int number) => (number % 3) switch
    {
        0 => $"/registry/pods/namespace-{number % 7}/pod-{number:d8}",
        1 => $"{number / 60}{new string('\0', number / 3 % 20)}",
        _ => $"{(char)(number % 256)}{number}",
    };
}
