using System.Text;
using Kv.Actors.Adapters.ZooKeeper.Maintenance;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Adapters.ZooKeeper.Maintenance;

public sealed class HistoryBudgetTests
{
    private readonly MvccStore _store = new();
    private readonly HistoryBudget _budget = new(100_000);

    [Fact]
    public void Changes_of_other_keys_cause_no_compaction()
    {
        Change("registry/pods", times: 500);

        Assert.Null(_budget.Decide(_store.Publish(), isLeader: true));
    }

    [Fact]
    public void The_leader_compacts_first_and_keeps_about_half_of_the_budget()
    {
        Change("zookeeper/node", times: 120);
        Assert.Null(_budget.Decide(_store.Publish(), isLeader: false));

        var revision = _budget.Decide(_store.Publish(), isLeader: true).GetValueOrDefault();

        Assert.InRange(_store.CurrentRevision - revision, 40, 50);
        Assert.Equal(KvError.None, _store.Compact(revision));
        Assert.Null(_budget.Decide(_store.Publish(), isLeader: true));
    }

    [Fact]
    public void Deleting_a_large_node_causes_the_compaction_that_frees_it()
    {
        var txn = _store.BeginTxn();
        txn.Put("zookeeper/data/a"u8.ToArray(), new byte[200_000], LeaseId.None);
        _store.Compact(txn.End());
        Assert.Null(_budget.Decide(_store.Publish(), isLeader: true));

        _store.BeginTxn().DeleteRange(KeyRange.Prefix("zookeeper/"));

        Assert.Equal(txn.End(), _budget.Decide(_store.Publish(), isLeader: true));
    }

    [Fact]
    public void A_member_with_little_memory_compacts_earlier()
    {
        Change("zookeeper/node", times: 30);

        Assert.Null(_budget.Decide(_store.Publish(), isLeader: true));
        Assert.NotNull(new HistoryBudget(100_000).Decide(_store.Publish(), isLeader: true, memoryBytes: 20_000));
    }

    /// <summary>Each change counts about 1,000 bytes.</summary>
    private void Change(string key, int times)
    {
        for (var i = 0; i < times; i++)
        {
            var txn = _store.BeginTxn();
            txn.Put(Encoding.UTF8.GetBytes(key), new byte[886], LeaseId.None);
            txn.End();
        }
    }
}
