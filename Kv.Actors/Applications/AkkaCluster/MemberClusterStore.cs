using Google.Protobuf;
using Kv.Actors.Admission;
using Kv.Actors.Clustering;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.AkkaCluster;

/// <summary>The Akka cluster's nodes in the store of this member.</summary>
internal sealed class MemberClusterStore(ExtensionServices services) : IClusterStore
{
    private static readonly KeyRange _keys = KeyRange.Prefix(ClusterNode.Prefix);

    private ClusterView _last = ClusterView.Of(0, []);

    /// <inheritdoc/>
    public ClusterView Current => services.PublishedState.Current.Kv is { IsReleased: false } keys ? _last = ViewOf(keys) : _last;

    /// <inheritdoc/>
    public async Task<ClusterView> ReadAsync() => ViewOf(Unwrap(await services.Read(CancellationToken.None).ConfigureAwait(false)).Kv);

    /// <inheritdoc/>
    public Task<bool> IsSkippedAsync(long revision) => Task.FromResult(services.PublishedState.Current.Kv.Skipped.Contains(revision));

    /// <inheritdoc/>
    public async Task<IClusterLease> GrantAsync(TimeSpan ttl)
    {
        var asked = MonotonicTime.Now(services.Clock);
        var granted = Unwrap(await services.Grant(Requester.Member, (long)ttl.TotalSeconds).ConfigureAwait(false));
        var lease = new LeaseId(granted.ID);
        return new RenewedLease(granted.ID, TimeSpan.FromSeconds(granted.TTL), asked, () => RenewAsync(lease), () => services.Revoke(lease), services.Clock);
    }

    /// <inheritdoc/>
    public async Task<long> WriteAsync(ClusterWrite write)
    {
        var txn = new TxnRequest();
        if (write.NoneAfter is { } revision)
        {
            txn.Compare.Add(new Compare
            {
                Key = ByteString.CopyFrom(_keys.Key),
                RangeEnd = ByteString.CopyFrom(_keys.End ?? []),
                Target = Compare.Types.CompareTarget.Mod,
                Result = Compare.Types.CompareResult.Less,
                ModRevision = revision + 1,
            });
        }

        foreach (var node in write.Unchanged)
        {
            txn.Compare.Add(new Compare
            {
                Key = ByteString.CopyFromUtf8(node.Key),
                Target = Compare.Types.CompareTarget.Mod,
                Result = Compare.Types.CompareResult.Equal,
                ModRevision = node.Modified,
            });
        }

        txn.Success.Add(write.Puts.Select(static node => new RequestOp
        {
            RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8(node.Key), Value = ByteString.CopyFrom(node.ToJson()), Lease = node.Lease },
        }));
        if (write.Delete is { } deleted)
        {
            txn.Success.Add(new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(deleted.Key) } });
        }

        if (write.NeedsSpace)
        {
            var key = ByteString.CopyFromUtf8(ClusterWrite.UnwrittenKey);
            var never = new Compare { Key = key, Target = Compare.Types.CompareTarget.Mod, Result = Compare.Types.CompareResult.Less, ModRevision = 0 };
            var put = new RequestOp { RequestPut = new PutRequest { Key = key } };
            txn.Success.Add(new RequestOp { RequestTxn = new TxnRequest { Compare = { never }, Success = { put } } });
        }

        var done = Unwrap(await services.Commit(Requester.Member, txn).ConfigureAwait(false));
        return done.Succeeded ? done.Header.Revision : 0;
    }

    private async Task<long> RenewAsync(LeaseId lease)
    {
        var kept = await services.KeepAlive(lease).ConfigureAwait(false);
        return kept.Error == KvError.None ? Math.Max(0, kept.TtlSeconds) : -1;
    }

    private static ClusterView ViewOf(MvccRoot root)
    {
        var entries = new KvState(root).Range(_keys);
        return ClusterView.Of(
            root.CurrentRevision,
            entries.Select(static entry => ClusterKey.Parse(entry.Key.Span, entry.Value.Memory, entry.CreateRevision, entry.ModRevision, entry.Lease.Value)));
    }

    private static T Unwrap<T>(Outcome<T> outcome)
        where T : class => outcome.Ok ? outcome.Value : throw FailureOf(outcome.Error);

    private static IOException FailureOf(KvError error) => error switch
    {
        KvError.NoSpace => new StoreRefusedException(
            "database space exceeded. Delete and compact, or raise --quota-backend-bytes; then: etcdctl alarm disarm."),
        KvError.Corrupt => new StoreRefusedException("the CORRUPT alarm is active"),
        _ => new IOException($"the store answers {error}"),
    };
}
