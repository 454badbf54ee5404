using System.Text;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Gateway.Diagnosis;
using Xunit;

namespace Kv.Gateway.Tests.Diagnosis;

public sealed class KeyScanTests
{
    [Fact]
    public void A_small_hot_key_is_named_for_the_history_and_a_large_prefix_for_the_bytes()
    {
        var store = new MvccStore();
        for (var i = 0; i < 15_000; i++)
        {
            var txn = store.BeginTxn();
            txn.Put([.. "jobs/hot\e"u8], new byte[1], LeaseId.None);
            txn.Put(Encoding.UTF8.GetBytes($"files/{i}"), new byte[500], LeaseId.None);
            txn.End();
        }

        store.Publish();
        var largest = KeyScan.Run(store.Root);

        Assert.Equal("""prefix "jobs/" (100 %), key "jobs/hot\x1b" (100 %)""", largest.OldVersions);
        Assert.Matches("""^prefix "files/" .9[78] %.$""", largest.Bytes);
        Assert.Null(largest.EventBytes);
        Assert.InRange(KeyScan.FindHotKey(store.Root.History, after: 10_000)!.Share, 0.4, 0.6);
    }

    [Fact]
    public void Deleted_keys_count_with_their_memory_although_the_history_is_only_sampled()
    {
        var store = new MvccStore();
        var name = new string('k', 300);
        for (var i = 0; i < 20_000; i++)
        {
            var lockKey = Encoding.UTF8.GetBytes($"lock/{name}");
            var deletedKey = Encoding.UTF8.GetBytes($"deleted/{i}{name}");
            var creation = store.BeginTxn();
            creation.Put(Encoding.UTF8.GetBytes($"current/{i}{name}"), new byte[1], LeaseId.None);
            creation.Put(deletedKey, new byte[1], LeaseId.None);
            creation.Put(lockKey, new byte[1], LeaseId.None);
            creation.End();
            var deletion = store.BeginTxn();
            deletion.DeleteRange(KeyRange.One(deletedKey));
            deletion.DeleteRange(KeyRange.One(lockKey));
            deletion.End();
        }

        store.Publish();

        Assert.Matches("""^prefix "deleted/" .(4[7-9]|5[0-3]) %., prefix "current/" .4[1-7] %.""", KeyScan.Run(store.Root).Memory);
    }
}
