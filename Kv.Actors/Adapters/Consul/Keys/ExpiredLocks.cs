using System.Text;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using static Kv.Actors.Adapters.Consul.Keys.TxnParts;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>Releases the locks of sessions that have ended: each key gets a new index, and its lock-delay begins. Thread-safe.</summary>
/// <remarks><code>
///                      consul/kv/K   consul/meta/K   consul/lock/K     consul/delay/K
///  S acquires K        v             Session S       S, on S's lease   -
///  S ends              v             Session S       -                 -                   the lock is expired
///  released            v, rewritten  no session      -                 S, on a new lease
///  the delay ends      v             no session      -                 -                   K can be acquired
/// </code>
/// The store deletes the lock key when the lease ends. The release is a conditional transaction, so several members may attempt it at the same time:
/// <see cref="LockCleanupActor"/> attempts it in the background, and <see cref="KvWriter"/> attempts it before it changes the key.
/// </remarks>
internal sealed class ExpiredLocks(StoreClient store)
{
    /// <summary>Limit of the locks that one log entry releases.</summary>
    private const int MaxLocksPerEntry = 64;

    /// <summary>The longest lock-delay, as in Consul.</summary>
    private static readonly TimeSpan _maxLockDelay = TimeSpan.FromMinutes(1);

    /// <summary>Releases the expired locks of all keys.</summary>
    public Task<AdapterError?> ReleaseAllAsync()
    {
        var metas = store.LocalState.Kv.Range(new RangeQuery(KeyRange.Prefix(ConsulKeys.Meta))).Value?.Kvs.ToArray() ?? [];
        return ReleaseAsync(metas.Select(static meta => ConsulKeys.NameIn(ConsulKeys.Meta, meta.Key).ToArray()));
    }

    /// <summary>Releases the expired locks among some keys, and ignores the other keys.</summary>
    /// <param name="names">Consul keys, without a prefix.</param>
    public async Task<AdapterError?> ReleaseAsync(IEnumerable<byte[]> names)
    {
        var kv = store.LocalState.Kv;
        foreach (var batch in names.Where(name => Find(kv, name) is not null).Chunk(MaxLocksPerEntry))
        {
            if (await ReleaseBatchAsync(batch).ConfigureAwait(false) is { } error)
            {
                return error;
            }
        }

        return null;
    }

    private static ExpiredLock? Find(MvccRoot kv, byte[] name) =>
        kv.Get(ConsulKeys.In(ConsulKeys.Meta, name)) is { } stored
        && KvMeta.Read(stored.ReadValue()) is { Session.Length: > 0 } meta
        && kv.Get(ConsulKeys.In(ConsulKeys.Lock, name)) is null
            ? new ExpiredLock(name, stored, meta)
            : null;

    /// <summary>Plans the release of one lock. The transaction does nothing if another member was faster.</summary>
    private static TxnRequest PlanRelease(MvccRoot kv, ExpiredLock expired, LeaseId delay)
    {
        var (name, stored, meta) = expired;
        var (key, metaKey) = (ConsulKeys.In(ConsulKeys.Kv, name), ConsulKeys.In(ConsulKeys.Meta, name));
        var value = kv.Get(key);
        var txn = new TxnRequest
        {
            Compare =
            {
                Unchanged(metaKey, stored),
                Unchanged(ConsulKeys.In(ConsulKeys.Lock, name), null),
                new Compare { Key = Wrap(key), Target = Compare.Types.CompareTarget.Create, CreateRevision = value?.CreateRevision ?? 0 },
            },
        };
        var wasLocked = value?.CreateRevision <= stored.ModRevision;           // false if the key was deleted or recreated through etcd's API
        if (wasLocked)
        {
            txn.Success.Add(meta.IsDeleted ? Remove(key) : new RequestOp { RequestPut = new PutRequest { Key = Wrap(key), IgnoreValue = true } });
        }

        var released = meta.Released();
        txn.Success.Add(wasLocked && !meta.IsDeleted && released != KvMeta.None ? Put(metaKey, released.ToJson()) : Remove(metaKey));
        if (!delay.IsNone)
        {
            txn.Success.Add(Put(ConsulKeys.In(ConsulKeys.Delay, name), Encoding.UTF8.GetBytes(meta.Session), delay));
        }

        return txn;
    }

    /// <summary>Repeats the release until a linearizable read finds no expired lock among the keys.</summary>
    private async Task<AdapterError?> ReleaseBatchAsync(byte[][] names)
    {
        var (kv, delayBySession) = (store.LocalState.Kv, new Dictionary<string, LeaseId>(StringComparer.Ordinal));
        while (names.Select(name => Find(kv, name)).OfType<ExpiredLock>().ToList() is { Count: > 0 } locks)
        {
            var txn = new TxnRequest();
            foreach (var expired in locks)
            {
                if (!delayBySession.TryGetValue(expired.Meta.Session, out var delay))
                {
                    var begun = await BeginDelayAsync(expired.Meta.LockDelay).ConfigureAwait(false);
                    if (!begun.Ok)
                    {
                        return begun.Error;
                    }

                    delayBySession[expired.Meta.Session] = delay = begun.Value;
                }

                txn.Success.Add(new RequestOp { RequestTxn = PlanRelease(kv, expired, delay) });
            }

            var applied = await store.ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = txn }, Requester.Member).ConfigureAwait(false);
            if (applied.Error == KvError.LeaseNotFound)
            {
                delayBySession.Clear();                        // a lock-delay ended before the transaction was applied, so it starts again
            }
            else if (!applied.Ok)
            {
                return new StoreError(applied.Error);
            }

            var root = await store.ReadLinearizableAsync(store.Stopping).ConfigureAwait(false);
            if (!root.Ok)
            {
                return root.Error;
            }

            kv = root.Value.Kv;
        }

        return null;
    }

    /// <summary>Grants the lease of a lock-delay. Returns no lease for a delay of zero.</summary>
    private async Task<AdapterResult<LeaseId>> BeginDelayAsync(TimeSpan delay)
    {
        if (delay <= TimeSpan.Zero)
        {
            return LeaseId.None;
        }

        delay = delay < _maxLockDelay ? delay : _maxLockDelay;
        var lease = await store.GrantLeaseAsync(delay, Requester.Member).ConfigureAwait(false);
        if (lease.Ok)
        {
            _ = EndDelayAsync(lease.Value, delay);
        }

        return lease;
    }

    /// <summary>Revokes the lease when the delay ends. It would otherwise expire later, because TTLs are whole seconds and have a minimum.</summary>
    private async Task EndDelayAsync(LeaseId lease, TimeSpan delay)
    {
        await store.PauseAsync(delay).ConfigureAwait(false);
        if (!store.Stopping.IsCancellationRequested)
        {
            await store.RevokeLeaseAsync(lease).ConfigureAwait(false);
        }
    }

    private sealed record ExpiredLock(byte[] Name, KeyVersion StoredMeta, KvMeta Meta);
}
