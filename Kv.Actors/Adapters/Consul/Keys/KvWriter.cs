using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>Executes every write to Consul's key-value store: puts, deletes, lock operations and transactions.</summary>
internal sealed class KvWriter(StoreClient store, ExpiredLocks expiredLocks)
{
    /// <summary>Plans the request as one conditional transaction and commits it. After a conflict it plans again.</summary>
    /// <returns>The response, which lists the operations that failed, or an error that concerns the whole request.</returns>
    public async Task<AdapterResult<KvResponse>> WriteAsync(IStoreCaller caller, KvRequest request)
    {
        var write = new ConditionalWrite(store, caller);
        while (true)
        {
            var view = await write.ReadAsync().ConfigureAwait(false);
            if (!view.Ok)
            {
                return view.Error;
            }

            var txn = new ConsulTxn(view.Value);
            var response = request.ApplyTo(txn);
            var change = response.Succeeded ? txn.Build() : null;
            if (txn.ExpiredLocks.Count > 0)
            {
                // The lock-delay of an expired lock must begin before the key is written. Without space it cannot, but deletions go ahead.
                if (await expiredLocks.ReleaseAsync(txn.ExpiredLocks).ConfigureAwait(false) is not { } error)
                {
                    continue;
                }

                if (error != StoreError.NoSpace || !request.OnlyDeletes)
                {
                    return error;
                }
            }

            var commit = await write.CommitAsync(change).ConfigureAwait(false);
            if (!commit.MustRetry)
            {
                return commit.Error is null ? response with { Revision = commit.Revision } : commit.Error;
            }
        }
    }
}
