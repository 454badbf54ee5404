using Kv.Actors.Apply;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Replication;

/// <summary>Counts applied operations as etcd does: those in a transaction one by one, a range delete once.</summary>
/// <remarks>
/// etcd's internal reads also count as ranges: a compare, the previous version of a put or a delete, and the value that a put keeps. <c>txn_total</c> counts
/// store transactions with more than one operation. Failed requests are not counted.
/// </remarks>
public static class AppliedOperationMetrics
{
    /// <summary>Counts one applied request.</summary>
    /// <param name="metrics">The metrics to update.</param>
    /// <param name="applied">The result of applying the request.</param>
    /// <param name="revokedKeys">The number of keys that were deleted with a revoked lease.</param>
    public static void Add(NodeMetrics metrics, InternalRaftRequest request, ApplyResult applied, long revokedKeys)
    {
        ArgumentNullException.ThrowIfNull(metrics);
        ArgumentNullException.ThrowIfNull(request);
        if (!IsFromAkkaCluster(request))
        {
            metrics.ServedRequests.Add();
        }

        if (applied.Error != KvError.None)
        {
            return;
        }

        var done = default(Done);
        switch (request.BodyCase)
        {
            case InternalRaftRequest.BodyOneofCase.Put:
                done.Put(request.Put);
                break;
            case InternalRaftRequest.BodyOneofCase.DeleteRange:
                done.Delete(request.DeleteRange);
                break;
            case InternalRaftRequest.BodyOneofCase.Txn when TxnResponseEncoder.OutlineOf(applied.Response) is { } response:
                var compared = default(Done);
                done.Txn(request.Txn, response, ref compared);
                compared.AddTo(metrics);               // etcd compares in a transaction of its own, before the one that writes
                break;
            case InternalRaftRequest.BodyOneofCase.LeaseGrant when applied.Response is LeaseGrantResponse granted:
                metrics.LeasesGranted.Add();
                metrics.LeaseTtl.Record(granted.TTL);
                return;
            case InternalRaftRequest.BodyOneofCase.LeaseRevoke:
                metrics.LeasesRevoked.Add();
                done.Deletes = revokedKeys;
                break;
        }

        done.AddTo(metrics);
    }

    /// <summary>Counts a read-only transaction.</summary>
    public static void AddRead(NodeMetrics metrics, TxnRequest request, TxnResponse response)
    {
        ArgumentNullException.ThrowIfNull(metrics);
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(response);
        var done = default(Done);
        done.Txn(request, response, ref done);
        done.AddTo(metrics);
        metrics.ServedRequests.Add();
    }

    /// <summary>Whether a request writes events, snapshots or nodes of the Akka cluster, judging by its first operation.</summary>
    private static bool IsFromAkkaCluster(InternalRaftRequest request) => request.Txn is { } txn && IsFromAkkaCluster(txn);

    private static bool IsFromAkkaCluster(TxnRequest txn) => txn.Success is [var first, ..]
        && (first.RequestTxn is { } inner ? IsFromAkkaCluster(inner) : first.RequestPut is { } put && put.Key.Span.StartsWith("akka/"u8));

    /// <summary>The operations of one store transaction.</summary>
    private struct Done
    {
        public long Ranges;
        public long Puts;
        public long PutBytes;
        public long Deletes;

        public void Put(PutRequest put)
        {
            Puts++;
            PutBytes += put.Key.Length + put.Value.Length;
            Ranges += put.PrevKv || put.IgnoreValue || put.IgnoreLease ? 1 : 0;
        }

        public void Delete(DeleteRangeRequest delete)
        {
            Deletes++;
            Ranges += delete.PrevKv ? 1 : 0;
        }

        public void Txn(TxnRequest request, TxnResponse response, ref Done compared)
        {
            compared.Ranges += request.Compare.Count;
            var taken = response.Succeeded ? request.Success : request.Failure;
            for (var i = 0; i < taken.Count; i++)
            {
                switch (taken[i].RequestCase)
                {
                    case RequestOp.RequestOneofCase.RequestRange:
                        Ranges++;
                        break;
                    case RequestOp.RequestOneofCase.RequestPut:
                        Put(taken[i].RequestPut);
                        break;
                    case RequestOp.RequestOneofCase.RequestDeleteRange:
                        Delete(taken[i].RequestDeleteRange);
                        break;
                    case RequestOp.RequestOneofCase.RequestTxn:
                        Txn(taken[i].RequestTxn, response.Responses[i].ResponseTxn, ref compared);
                        break;
                }
            }
        }

        public readonly void AddTo(NodeMetrics metrics)
        {
            if (Ranges + Puts + Deletes > 1)
            {
                metrics.Txns.Add();
            }

            if (Ranges > 0)
            {
                metrics.Ranges.Add(Ranges);
            }

            if (Puts > 0)
            {
                metrics.Puts.Add(Puts);
                metrics.PutBytes.Add(PutBytes);
            }

            if (Deletes > 0)
            {
                metrics.Deletes.Add(Deletes);
            }
        }
    }
}
