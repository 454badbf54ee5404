using System.Text;
using Grpc.Core;
using Kv.Actors.Clustering;
using Kv.Client;
using Kv.Client.Watching;
using Microsoft.Extensions.Logging;

namespace Kv.Hosting;

/// <summary>The Akka cluster's nodes in the store, as a client sees them: a watch keeps the view up to date.</summary>
internal sealed partial class ClientClusterStore : IClusterStore, IAsyncDisposable
{
    private static readonly KvRange _keys = KvRange.Prefix(ClusterNode.Prefix);
    private static readonly TimeSpan _retryAfter = TimeSpan.FromSeconds(1);

    private readonly KvClient _kv;
    private readonly NodeAddresses _addresses;
    private readonly CancellationTokenSource _ended = new();
    private readonly Dictionary<string, ClusterKey> _watched = new(StringComparer.Ordinal);
    private readonly Task _following;
    private volatile ClusterView _current = ClusterView.None;

    /// <summary>Starts to watch.</summary>
    /// <param name="kv">The client.</param>
    /// <param name="addresses">Receives the nodes' addresses.</param>
    /// <param name="policy">Receives this store once the first view has been read, and until then the store's refusal.</param>
    /// <param name="log">Logs that refusal.</param>
    public ClientClusterStore(KvClient kv, NodeAddresses addresses, MembershipPolicyActorSetup policy, ILogger log)
    {
        (_kv, _addresses) = (kv, addresses);
        _following = FollowAsync(policy, log);
    }

    /// <inheritdoc/>
    public ClusterView Current => _current;

    /// <inheritdoc/>
    public Task<ClusterView> ReadAsync() => AskAsync(async () =>
    {
        var entries = await _kv.ListAsync(_keys).ConfigureAwait(false);
        return ClusterView.Of(entries.Revision, entries.Select(KeyOf));
    });

    /// <inheritdoc/>
    public Task<bool> IsSkippedAsync(long revision) =>
        AskAsync(() => new HistoryProbe(_kv, Encoding.UTF8.GetBytes(ClusterNode.Prefix)).IsSkippedAsync(revision, _ended.Token));

    /// <inheritdoc/>
    public Task<IClusterLease> GrantAsync(TimeSpan ttl) =>
        AskAsync<IClusterLease>(async () => new ClientLease(await KvLease.GrantAsync(_kv.Connection, ttl, _ended.Token, renewals: 6).ConfigureAwait(false)));

    /// <inheritdoc/>
    public Task<long> WriteAsync(ClusterWrite write) => AskAsync(async () =>
    {
        var txn = _kv.Transaction();
        if (write.NoneAfter is { } revision)
        {
            txn.If(KvCondition.ModRevision(_keys).LessThan(revision + 1));
        }

        foreach (var node in write.Unchanged)
        {
            txn.If(KvCondition.ModRevision(node.Key).EqualTo(node.Modified));
        }

        foreach (var node in write.Puts)
        {
            var put = KvOperation.Put(node.Key, node.ToJson());
            put.Proto.RequestPut.Lease = node.Lease;
            txn.Then(put);
        }

        if (write.Delete is { } deleted)
        {
            txn.Then(KvOperation.Delete(deleted.Key));
        }

        if (write.NeedsSpace)
        {
            txn.Then(KvOperation.Nested(
                _kv.Transaction().If(KvCondition.ModRevision(ClusterWrite.UnwrittenKey).LessThan(0)).Then(KvOperation.Put(ClusterWrite.UnwrittenKey, ""))));
        }

        var done = await txn.CommitAsync(_ended.Token).ConfigureAwait(false);
        return done.Succeeded ? done.Revision : 0;
    });

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(false);
    }

    private static ClusterKey KeyOf(KvEntry entry) =>
        ClusterKey.Parse(entry.Key.Span, entry.Value.Memory, entry.CreateRevision, entry.ModRevision, entry.LeaseId);

    private static async Task<T> AskAsync<T>(Func<Task<T>> question)
    {
        try
        {
            return await question().ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is KvException or OperationCanceledException or ObjectDisposedException)
        {
            throw IsRefusal(failure) ? new StoreRefusedException(failure.Message, failure) : new IOException(failure.Message, failure);
        }
    }

    /// <summary>Whether a permission is missing, or the NOSPACE or CORRUPT alarm is active.</summary>
    private static bool IsRefusal(Exception failure) =>
        failure is KvAccessDeniedException or KvNoSpaceException or KvException { StatusCode: StatusCode.DataLoss };

    [LoggerMessage(2, LogLevel.Warning, "this node cannot join the Akka cluster, because the store refuses its request: {Reason}")]
    private static partial void LogRefusal(ILogger log, string reason);

    private async Task FollowAsync(MembershipPolicyActorSetup policy, ILogger log)
    {
        while (!_ended.IsCancellationRequested)
        {
            try
            {
                await foreach (var batch in _kv.WatchBatchesAsync(_keys, new KvWatchOptions { IncludeExisting = true }, _ended.Token).ConfigureAwait(false))
                {
                    Take(batch);
                    if (!policy.Store.Task.IsCompleted)
                    {
                        policy.Refusal = null;
                        policy.Store.TrySetResult(this);
                    }
                }
            }
            catch (Exception failure) when (failure is KvException or OperationCanceledException or ObjectDisposedException)
            {
                if (IsRefusal(failure) && !policy.Store.Task.IsCompleted && policy.Refusal != failure.Message)
                {
                    policy.Refusal = failure.Message;
                    LogRefusal(log, failure.Message);
                }

                // Retry, because the user may be granted the permission later.
                await Task.Delay(_retryAfter, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private void Take(KvEventBatch batch)
    {
        if (batch.IsReset)
        {
            _watched.Clear();
        }

        foreach (var change in batch)
        {
            if (change.Kind == KvEventKind.Delete)
            {
                _watched.Remove(change.Key.ToString());
            }
            else
            {
                _watched[change.Key.ToString()] = KeyOf(change.Entry);
            }
        }

        _current = ClusterView.Of(batch.Revision, _watched.Values);
        _addresses.Set([.. _current.Nodes.Select(static node => node.Host).Distinct()]);
    }

    /// <summary>A lease that is held through the client.</summary>
    private sealed class ClientLease(KvLease lease) : IClusterLease
    {
        public long Id => lease.Id;

        public bool IsHeld => lease.IsHeld;

        public ValueTask DisposeAsync() => lease.DisposeAsync();
    }
}
