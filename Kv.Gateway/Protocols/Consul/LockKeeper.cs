using System.Threading.Channels;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;

namespace Kv.Gateway.Consul;

/// <summary>Settles what follows for a key when the session that holds it ends: the key gets a new index, and nobody may acquire it for the lock-delay.</summary>
/// <remarks><code>
///                         consul/kv/K   consul/meta/K        consul/lock/K     consul/delay/K
///  acquired by S          v             Session S            S, on S's lease
///  S ends                 v             Session S            -                                   nobody holds it, and nobody may acquire it
///  settled                v, again      -                    -                 S, on a new lease
///  the lock-delay ends    v             -                    -                 -
/// </code>
/// The store deletes what is on a lease when that ends, in one revision on all members. The rest is one transaction, made by whoever comes first: the leader, which sees
/// the deletion, another member a second later, or the next client that wants to change the key.
/// </remarks>
internal sealed class LockKeeper(ConsulStore store) : IAsyncDisposable
{
    /// <summary>Keys that one log entry settles.</summary>
    private const int MaxKeys = 64;

    /// <summary>Longest lock-delay, as in Consul.</summary>
    private static readonly TimeSpan _longestDelay = TimeSpan.FromMinutes(1);

    /// <summary>Time that members which do not lead leave to the leader, which may not have the API turned on.</summary>
    private static readonly TimeSpan _leadersTime = TimeSpan.FromSeconds(1);

    private readonly Channel<byte[]?> _ended = Channel.CreateUnbounded<byte[]?>(new UnboundedChannelOptions { SingleReader = true });
    private IDisposable? _listener;
    private Task _running = Task.CompletedTask;

    /// <summary>Begins to settle the keys of sessions that end.</summary>
    public void Start()
    {
        _listener = store.Feed.Listen([KeyRange.Prefix(ConsulKeys.Lock)], (_, change) =>
        {
            if (change is null)
            {
                _ended.Writer.TryWrite(null);                  // any may have ended unseen
            }
            else if (change.IsTombstone)
            {
                _ended.Writer.TryWrite(ConsulKeys.NameIn(ConsulKeys.Lock, change.Key).ToArray());
            }
        });
        _running = Task.Run(RunAsync, CancellationToken.None);
    }

    /// <summary>Changes keys; settles those first that need it.</summary>
    /// <typeparam name="T">What the caller gets to know.</typeparam>
    /// <param name="request">The caller.</param>
    /// <param name="plan">Plans the change, and says whether it is to be made.</param>
    /// <returns>As <see cref="ConsulStore.ChangeAsync"/>.</returns>
    public async Task<(T Result, long Revision)> ChangeAsync<T>(ConsulRequest request, Func<KvTxn, (T Result, bool IsMade)> plan)
    {
        while (true)
        {
            var (planned, revision) = await store.ChangeAsync(request, state =>
            {
                var txn = new KvTxn(state);
                var (result, isMade) = plan(txn);
                return txn.Unsettled.Count > 0
                    ? new ConsulChange<(T Result, List<byte[]>? Unsettled)>(null, (result, txn.Unsettled))
                    : new ConsulChange<(T Result, List<byte[]>? Unsettled)>(isMade ? txn.Build() : null, (result, null));
            }).ConfigureAwait(false);
            if (planned.Unsettled is null)
            {
                return (planned.Result, revision);
            }

            await SettleAsync(planned.Unsettled).ConfigureAwait(false);
        }
    }

    /// <summary>Settles those of some keys whose holder's session has ended.</summary>
    /// <exception cref="ConsulRefusal">The store refused.</exception>
    public async Task SettleAsync(IReadOnlyCollection<byte[]> names)
    {
        foreach (var some in names.Chunk(MaxKeys))
        {
            var (kv, delays) = (store.Node.PublishedState.Current.Kv, new Dictionary<string, LeaseId>(StringComparer.Ordinal));
            while (some.Select(name => Find(kv, name)).Where(static key => key is not null).Select(static key => key!.Value).ToList() is { Count: > 0 } open)
            {
                var txn = new TxnRequest();
                foreach (var (name, stored, meta) in open)
                {
                    if (!delays.TryGetValue(meta.Session, out var delay))
                    {
                        delays[meta.Session] = delay = meta.LockDelay > TimeSpan.Zero ? await BeginDelayAsync(meta.LockDelay).ConfigureAwait(false) : LeaseId.None;
                    }

                    txn.Success.Add(new RequestOp { RequestTxn = Settle(kv, name, stored, meta, delay) });
                }

                var made = await store.ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = txn }).ConfigureAwait(false);
                if (!made.Ok && made.Error != KvError.LeaseNotFound)
                {
                    throw ConsulRefusal.Of(made.Error);
                }

                if (!made.Ok)
                {
                    delays.Clear();                            // it took so long that a lock-delay is over: it begins anew
                }

                kv = (await store.ConfirmedAsync(store.Stopping).ConfigureAwait(false)).Kv;
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _listener?.Dispose();
        _ended.Writer.TryComplete();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Finds a key that has to be settled; null if it has not.</summary>
    private static (byte[] Name, KeyVersion Stored, KvMeta Meta)? Find(MvccRoot kv, byte[] name) =>
        kv.Get(ConsulKeys.In(ConsulKeys.Meta, name)) is { } stored && KvMeta.Read(stored.ReadValue()) is { Session.Length: > 0 } meta && kv.Get(ConsulKeys.In(ConsulKeys.Lock, name)) is null
            ? (name, stored, meta)
            : null;

    /// <summary>Settles a key, unless it has been already.</summary>
    private static TxnRequest Settle(MvccRoot kv, byte[] name, KeyVersion stored, KvMeta meta, LeaseId delay)
    {
        var (key, metaKey) = (ConsulKeys.In(ConsulKeys.Kv, name), ConsulKeys.In(ConsulKeys.Meta, name));
        var value = kv.Get(key);
        var txn = new TxnRequest
        {
            Compare =
            {
                KvTxn.Unchanged(metaKey, stored),
                KvTxn.Unchanged(ConsulKeys.In(ConsulKeys.Lock, name), null),
                new Compare { Key = KvTxn.Wrap(key), Target = Compare.Types.CompareTarget.Create, CreateRevision = value?.CreateRevision ?? 0 },
            },
        };
        var isHeldOne = value?.CreateRevision <= stored.ModRevision;           // and not one that was created since, through another API
        if (isHeldOne)
        {
            txn.Success.Add(meta.IsDeleted ? KvTxn.Remove(key) : new RequestOp { RequestPut = new PutRequest { Key = KvTxn.Wrap(key), IgnoreValue = true } });
        }

        txn.Success.Add(isHeldOne && !meta.IsDeleted && meta.Released() is var left && left != KvMeta.None ? KvTxn.Put(metaKey, left.ToJson()) : KvTxn.Remove(metaKey));
        if (!delay.IsNone)
        {
            txn.Success.Add(KvTxn.Put(ConsulKeys.In(ConsulKeys.Delay, name), System.Text.Encoding.UTF8.GetBytes(meta.Session), delay));
        }

        return txn;
    }

    private async Task RunAsync()
    {
        while (await _ended.Reader.WaitToReadAsync(store.Stopping).ConfigureAwait(false))
        {
            if (!store.Node.Status.Raft.IsLeader)
            {
                await Task.Delay(_leadersTime, store.Clock, store.Stopping).ConfigureAwait(false);
            }

            var kv = store.Node.PublishedState.Current.Kv;
            var names = new List<byte[]>();
            while (_ended.Reader.TryRead(out var name))
            {
                names.AddRange(name is not null ? [name] : (kv.Range(new RangeQuery(KeyRange.Prefix(ConsulKeys.Meta))).Value?.Kvs.ToArray() ?? [])
                    .Select(static meta => ConsulKeys.NameIn(ConsulKeys.Meta, meta.Key).ToArray()));
            }

            try
            {
                await SettleAsync([.. names.Where(name => Find(kv, name) is not null)]).ConfigureAwait(false);
            }
            catch (ConsulRefusal)
            {
                await Task.Delay(_leadersTime, store.Clock, store.Stopping).ConfigureAwait(false);
                _ended.Writer.TryWrite(null);                  // there is no leader, or no room: again
            }
        }
    }

    /// <summary>Grants a lease as long as a lock-delay, and revokes it at its end: leases count whole seconds, and have a least length.</summary>
    private async Task<LeaseId> BeginDelayAsync(TimeSpan delay)
    {
        delay = delay < _longestDelay ? delay : _longestDelay;
        var lease = store.Node.Leases.NextId();
        var grant = new LeaseGrantRequest { ID = lease.Value, TTL = (long)Math.Ceiling(delay.TotalSeconds) };
        var granted = await store.ProposeAsync<LeaseGrantResponse>(new InternalRaftRequest { LeaseGrant = grant }).ConfigureAwait(false);
        _ = granted.Ok ? EndDelayAsync(lease, delay) : throw ConsulRefusal.Of(granted.Error);
        return lease;
    }

    private async Task EndDelayAsync(LeaseId lease, TimeSpan delay)
    {
        await Task.Delay(delay, store.Clock, store.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!store.Stopping.IsCancellationRequested)
        {
            await store.ProposeAsync<LeaseRevokeResponse>(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = lease.Value } }).ConfigureAwait(false);
        }
    }
}
