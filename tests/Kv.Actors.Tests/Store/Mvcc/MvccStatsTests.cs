using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

/// <summary>Compares the store's size with that of etcd 3.5.30 after the same puts, in pages of 4 KiB.</summary>
public sealed class MvccStatsTests
{
    [Theory]
    [InlineData(0, 0, 5)]
    [InlineData(10, 6, 5)]
    [InlineData(100, 7, 8)]
    [InlineData(200, 8, 10)]
    [InlineData(5000, 9, 87)]
    [InlineData(1, 4096, 7)]
    [InlineData(2, 4096, 10)]
    [InlineData(3, 4096, 11)]
    [InlineData(4, 4096, 16)]
    public void A_store_has_about_the_size_that_it_has_in_etcd(int puts, int valueBytes, int etcdPages)
    {
        var store = new MvccStore();
        for (var i = 0; i < puts; i++)
        {
            var txn = store.BeginTxn();
            txn.Put(System.Text.Encoding.ASCII.GetBytes($"key{(valueBytes > 100 ? 0 : i)}"), new byte[valueBytes], LeaseId.None);
            txn.End();
        }

        var pages = store.Stats.SizeBytes / 4096;
        Assert.InRange(pages, etcdPages * 0.75, etcdPages * 1.25);
    }
}
