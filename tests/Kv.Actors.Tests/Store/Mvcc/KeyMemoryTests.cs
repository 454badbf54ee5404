using Kv.Actors.Model;
using Kv.Actors.Mvcc;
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
        Assert.Equal(records.Sum(KeyMemory.Of), root.Stats.KeyMemoryBytes);
        Assert.Equal(root.Stats.KeyMemoryBytes, store.Restore(records, root.CompactRevision).Stats.KeyMemoryBytes);
    });
}
