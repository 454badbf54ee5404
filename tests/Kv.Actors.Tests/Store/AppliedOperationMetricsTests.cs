using Kv.Actors.Apply;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Replication;

/// <summary>Tests how applied requests are counted.</summary>
public sealed class AppliedOperationMetricsTests
{
    [Theory]
    [InlineData("registry/pods/a", false, 1)]
    [InlineData("registry/pods/a", true, 1)]
    [InlineData(PersistenceKeys.Events + "cart/1", false, 0)]
    [InlineData(PersistenceKeys.Events + "cart/1", true, 0)]   // the writes of several actors in one transaction
    public void Busy_actors_are_not_throttled_for_their_own_events(string key, bool isNested, int served)
    {
        var txn = new TxnRequest { Success = { new RequestOp { RequestPut = Put(key, "1").Put } } };
        var request = new InternalRaftRequest { Txn = isNested ? new TxnRequest { Success = { new RequestOp { RequestTxn = txn } } } : txn };
        var metrics = new NodeMetrics(new MetricsRegistry());
        AppliedOperationMetrics.Add(metrics, request, new ApplyResult(null, KvError.None), revokedKeys: 0);
        Assert.Equal(served, metrics.ServedRequests.Value);
    }
}
