using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Replication;
using Kv.Actors.Watch;
using Xunit;

namespace Kv.Actors.Tests.Watch;

public sealed class LargeBatchesTests
{
    [Fact]
    public void Readers_share_the_batch_of_a_large_revision_and_never_get_that_of_another()
    {
        const int Keys = LargeBatches.MinEvents;
        var store = new MvccStore();
        for (var revision = 2; revision <= 4; revision++)
        {
            var txn = store.BeginTxn();
            Enumerable.Range(0, Keys).ToList().ForEach(key => txn.Put(BitConverter.GetBytes(key), default, LeaseId.None));
            txn.End();
        }

        var history = new WatchHistory(store.Publish());
        var packed = LargeBatches.Collect(history, Keys, 2 * Keys);

        Assert.Same(packed, LargeBatches.Collect(history, Keys, 2 * Keys));
        Assert.Equal((2, 3), (LargeBatches.Collect(history, 0, Keys).Revision, packed.Revision));
    }
}
