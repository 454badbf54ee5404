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
}
