using System.Text;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Tests.Apply;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

public sealed class KeyMemoryTests
{
    [Fact]
    public void The_estimate_is_the_same_after_a_restore() => Assert.All(TestSeeds.Of(20, 500), static seed =>
    {
        var random = new Prng((ulong)seed);
        var store = new MvccStore();
        var account = store.Measure([KeyRange.All]);
        store.Track([account]);
        for (var step = 0; step < 300; step++)
        {
            var txn = store.BeginTxn();
            txn.Delete(new byte[random.NextInt(1, 20)]);
            txn.Put(new byte[random.NextInt(1, 40)], new byte[1], new LeaseId(random.NextInt(0, 2)));
            var revision = txn.End();
            if (random.NextInt(0, 50) == 0)
            {
                store.Compact(revision);
                store.CompactStep(int.MaxValue);
            }
        }

        var root = store.Publish();
        var records = root.StoredAfter(default);
        Assert.Equal(root.Stats.KeyMemoryBytes, KeyCensus.Of(records).Bytes);
        Assert.Equal(root.Stats.KeyMemoryBytes, account.MemoryBytes);
        Assert.Equal(root.Stats.KeyMemoryBytes, store.Measure([KeyRange.All]).MemoryBytes);
        Assert.Equal(root.Stats, store.Restore(records, root.CompactRevision).Stats);
    });

    [Theory]
    [InlineData(10_000, 1, 32, 0, false)]
    [InlineData(10_000, 1, 300, 0, false)]
    [InlineData(10_000, 1, 32, 7, false)]
    [InlineData(10_000, 1, 32, 0, true)]
    [InlineData(5000, 3, 32, 0, false)]
    [InlineData(100, 200, 300, 0, false)]
    [InlineData(100, 200, 32, 7, false)]
    public void The_estimate_is_within_a_tenth_of_the_objects_size(int keys, int versions, int keyBytes, long lease, bool deletes)
    {
        var (store, leases) = (new MvccStore(), new LeaseTable());
        var applier = new KvApplier(store, leases);
        leases.Grant(new LeaseId(7), 100, out _);
        for (var put = 0; put < keys * versions; put++)
        {
            Assert.True(applier.Apply(TestRequests.Put($"{put * 7919 % keys}".PadLeft(keyBytes), "", lease).Put).Ok);
            store.Publish();
        }

        if (deletes)
        {
            var txn = store.BeginTxn();
            txn.DeleteRange(KeyRange.All);
            txn.End();
        }

        var root = store.Publish();
        Assert.InRange((double)root.Stats.KeyMemoryBytes / new ObjectGraph().Measure(root, leases), 0.9, 1.1);
    }

    /// <summary>etcd 3.5 takes about 55 bytes.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_old_version_takes_less_than_32_bytes(bool isRestored)
    {
        var (fewer, more) = (Measure(versions: 20), Measure(versions: 60));

        Assert.InRange((more - fewer) / (512 * 40), 1, 31);

        long Measure(int versions)
        {
            var store = new MvccStore();
            if (isRestored)
            {
                return new ObjectGraph().Measure(store.Restore(Records(keys: 512, versions), compactRevision: -1));
            }

            foreach (var record in Records(keys: 512, versions))
            {
                var txn = store.BeginTxn();
                txn.Put(record.Key, default, LeaseId.None);
                txn.End();
            }

            return new ObjectGraph().Measure(store.Publish());
        }
    }

    [Fact]
    public void Versions_share_their_key_while_they_are_loaded()
    {
        var records = Records(keys: 1000, versions: 3).ToList();
        var store = new MvccStore();
        store.BeginRestore();

        records.ForEach(store.Restore);

        Assert.Equal(1000, records.Select(static record => record.Key).Distinct().Count());
        Assert.Equal(Records(keys: 1000, versions: 3).Select(static record => record.Key), records.Select(static record => record.Key));
    }

    [Fact]
    public void A_census_of_many_keys_is_within_two_percent()
    {
        var census = KeyCensus.Of(Records(keys: 150_000, versions: 2));

        var store = new MvccStore();
        var all = store.Restore(Records(keys: 150_000, versions: 2), compactRevision: -1);
        var live = store.Restore(all.Records(), all.CurrentRevision);
        Assert.InRange((double)census.Bytes / all.Stats.KeyMemoryBytes, 0.98, 1.02);
        Assert.InRange((double)census.LiveBytes / live.Stats.KeyMemoryBytes, 0.98, 1.02);
    }

    private static IEnumerable<KeyVersion> Records(int keys, int versions) => Enumerable.Range(0, keys * versions).Select(put => new KeyVersion(
        Encoding.UTF8.GetBytes($"key/{put % keys}"), ArraySegment<byte>.Empty, new Revision(put + 2, 0), (put % keys) + 2, (put / keys) + 1, LeaseId.None));
}
