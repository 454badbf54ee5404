using System.Runtime.CompilerServices;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Administration;
using Kv.Client.Connections;
using Kv.Client.Sessions;
using Kv.Client.Watching;
using Microsoft.Extensions.Logging;

namespace Kv.Client;

/// <summary>Client of a KvActors or etcd v3 cluster. It is thread-safe, and one instance per process is enough.</summary>
/// <remarks>
/// Calls throw <see cref="KvException"/> or a derived type when they are refused or not answered, and
/// <see cref="OperationCanceledException"/> when they are cancelled. In unit tests, override the methods that the tested code calls, in a derived class
/// or with a mocking library. <see cref="KvModelFactory"/> creates results.
/// </remarks>
/// <example><code>
/// await using var kv = new KvClient("http://localhost:2379");
/// await kv.PutAsync("greeting", "hello");
/// Console.WriteLine((await kv.GetAsync("greeting"))?.Value);
/// </code></example>
public class KvClient : IAsyncDisposable, IDisposable
{
    private readonly KvConnection? _connection;
    private readonly WriteSession? _session;

    /// <summary>Creates a client, which connects at the first call.</summary>
    /// <param name="endpoints">Addresses of the members, such as <c>http://localhost:2379</c>.</param>
    /// <exception cref="ArgumentException">One of them is not a valid address.</exception>
    public KvClient(params string[] endpoints)
        : this(new KvClientOptions { Endpoints = endpoints })
    {
    }

    /// <summary>Creates a client, which connects at the first call.</summary>
    /// <param name="options">Options, which are copied: later changes have no effect.</param>
    /// <param name="logger">Logs lost connections, watches and leases. Without one, the client logs through the actor system whose streams use it.</param>
    /// <param name="clock">For deadlines and leases; null for the system's.</param>
    /// <exception cref="ArgumentException">One of the endpoints is not a valid address.</exception>
    public KvClient(KvClientOptions options, ILogger<KvClient>? logger = null, TimeProvider? clock = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        _connection = new KvConnection(options, (ILogger?)logger ?? new FallbackLogger(), clock ?? TimeProvider.System);
        _session = new WriteSession(_connection, options.MarkerPrefix);
    }

    /// <summary>Creates a mock for unit tests, without a server. Methods that are not overridden throw.</summary>
    protected KvClient()
    {
    }

    /// <summary>Users, roles and permissions, as in <c>etcdctl user</c>, <c>role</c> and <c>auth</c>.</summary>
    public virtual KvAuth Auth => new(Connection);

    /// <summary>The members of the cluster, as in <c>etcdctl member</c> and <c>move-leader</c>.</summary>
    public virtual KvCluster Cluster => new(Connection);

    /// <summary>Maintenance of the members, as in <c>etcdctl endpoint</c>, <c>alarm</c>, <c>defrag</c> and <c>snapshot</c>.</summary>
    public virtual KvMaintenance Maintenance => new(Connection);

    /// <summary>Null if the client has a logger of its own.</summary>
    internal FallbackLogger? FallbackLog => _connection?.Log as FallbackLogger;

    internal KvConnection Connection => _connection ?? throw StandIn.Exception(nameof(KvClient));

    /// <summary>Reads a key; null if it does not exist. The result includes every write acknowledged before the call.</summary>
    public virtual Task<KvEntry?> GetAsync(KvBytes key, CancellationToken cancellationToken = default) =>
        GetAsync(key, KvReadOptions.Default, cancellationToken);

    /// <summary>Reads a key with options; null if it does not exist.</summary>
    /// <exception cref="KvCompactedException">The requested revision has been compacted.</exception>
    public virtual async Task<KvEntry?> GetAsync(KvBytes key, KvReadOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        var response = await Connection.CallAsync(Rpcs.Range, options.ToRequest(key), cancellationToken).ConfigureAwait(false);
        return response.Kvs.Count == 0 ? null : new KvEntry(response.Kvs[0]);
    }

    /// <summary>Reads the entries of a range in one call. For very large ranges see <see cref="ReadAllAsync"/>.</summary>
    public virtual async Task<KvEntryList> ListAsync(KvRange range, KvReadOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= KvReadOptions.Default;
        var response = await Connection.CallAsync(Rpcs.Range, options.ToRequest(range), cancellationToken).ConfigureAwait(false);
        return new KvEntryList(response, options.Revision == 0 ? response.Header.Revision : options.Revision);
    }

    /// <summary>Reads a range of any size in pages, all at the same revision.</summary>
    /// <exception cref="KvCompactedException">The revision was compacted during the read.</exception>
    /// <example><code>
    /// Console.WriteLine($"{await kv.CountAsync(KvRange.Prefix("orders/"))} orders");
    /// await foreach (var order in kv.ReadAllAsync(KvRange.Prefix("orders/")))
    /// {
    ///     Console.WriteLine(order.Value);
    /// }
    /// </code></example>
    public virtual async IAsyncEnumerable<KvEntry> ReadAllAsync(KvRange range, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var page in RangePages.ReadAsync(Connection, range, cancellationToken).ConfigureAwait(false))
        {
            foreach (var entry in page)
            {
                yield return entry;
            }
        }
    }

    /// <summary>Counts the keys of a range.</summary>
    public virtual async Task<long> CountAsync(KvRange range, CancellationToken cancellationToken = default)
    {
        var request = new RangeRequest { Key = range.Start.ToProto(), RangeEnd = range.End.ToProto(), CountOnly = true };
        return (await Connection.CallAsync(Rpcs.Range, request, cancellationToken).ConfigureAwait(false)).Count;
    }

    /// <summary>Writes a key.</summary>
    /// <returns>The revision of the write.</returns>
    /// <exception cref="KvUnavailableException">
    /// No member answered. <see cref="KvUnavailableException.MayBeApplied"/> says whether the key may have been written.
    /// </exception>
    public virtual Task<long> PutAsync(KvBytes key, KvBytes value, CancellationToken cancellationToken = default) =>
        PutAsync(key, value, null, cancellationToken);

    /// <summary>Writes a key that is deleted when a lease ends.</summary>
    /// <inheritdoc cref="PutAsync(KvBytes, KvBytes, CancellationToken)"/>
    public virtual async Task<long> PutAsync(KvBytes key, KvBytes value, KvLease? lease, CancellationToken cancellationToken = default) =>
        (await Connection.CallAsync(Rpcs.Put, KvOperation.PutRequestOf(key, value, lease), cancellationToken).ConfigureAwait(false)).Header.Revision;

    /// <summary>Writes a key if it has not changed since it was read.</summary>
    /// <param name="value">Its new value.</param>
    /// <param name="seenRevision"><see cref="KvEntry.ModRevision"/> as it was read; 0 if there was no such key.</param>
    /// <param name="cancellationToken">Cancels the call; the write may still be applied.</param>
    /// <returns>The revision of the write; null when the key has changed.</returns>
    /// <example><code>
    /// KvEntry? seen;
    /// do
    /// {
    ///     seen = await kv.GetAsync("counter");
    /// }
    /// while (await kv.TryPutAsync("counter", $"{Next(seen)}", seen?.ModRevision ?? 0) is null);
    /// </code></example>
    public virtual async Task<long?> TryPutAsync(KvBytes key, KvBytes value, long seenRevision, CancellationToken cancellationToken = default)
    {
        var result = await Transaction().If(KvCondition.ModRevision(key).EqualTo(seenRevision))
            .Then(KvOperation.Put(key, value)).CommitAsync(cancellationToken).ConfigureAwait(false);
        return result.Succeeded ? result.Revision : null;
    }

    /// <summary>Deletes a key or a range.</summary>
    /// <returns>The number of deleted keys.</returns>
    public virtual async Task<long> DeleteAsync(KvRange range, CancellationToken cancellationToken = default)
    {
        var request = new DeleteRangeRequest { Key = range.Start.ToProto(), RangeEnd = range.End.ToProto() };
        return (await Connection.CallAsync(Rpcs.Delete, request, cancellationToken).ConfigureAwait(false)).Deleted;
    }

    /// <summary>Begins a transaction. <see cref="KvTransaction.CommitAsync"/> executes it.</summary>
    public virtual KvTransaction Transaction() => new(Connection, _session);

    /// <summary>
    /// Watches a key or a range. The watch survives lost connections and restarts of servers. It ends only when it is cancelled or the user lacks permission.
    /// </summary>
    /// <remarks>
    /// It begins with the first <c>MoveNextAsync</c>. To miss no change, start with the current content (<see cref="KvWatchOptions.IncludeExisting"/>)
    /// or after a revision that you have read. If changes are compacted while the client is disconnected, the watch sends the whole range again, after an
    /// event of kind <see cref="KvEventKind.Reset"/>.
    /// </remarks>
    /// <example><code>
    /// await foreach (var change in kv.WatchAsync(KvRange.Prefix("services/")))
    /// {
    ///     Console.WriteLine($"{change.Kind} {change.Key} {change.Value}");
    /// }
    /// </code></example>
    public virtual async IAsyncEnumerable<KvEvent> WatchAsync(
        KvRange range, KvWatchOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var batch in WatchBatchesAsync(range, options, cancellationToken).ConfigureAwait(false))
        {
            if (batch.IsReset)
            {
                yield return new KvEvent(KvEventKind.Reset, KvEntry.None, batch.Revision);
            }

            for (var i = 0; i < batch.Count; i++)
            {
                yield return batch[i];
            }
        }
    }

    /// <summary>Watches like <see cref="WatchAsync"/>, but returns batches: all changes of a transaction are in the same batch.</summary>
    public virtual IAsyncEnumerable<KvEventBatch> WatchBatchesAsync(
        KvRange range, KvWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        new Watcher(Connection, range, options ?? KvWatchOptions.Default).RunAsync(cancellationToken);

    /// <summary>Creates a lease that is renewed automatically until you dispose of it.</summary>
    /// <param name="ttl">Time until the lease ends if this process crashes; whole seconds, at least 2 with default server settings.</param>
    public virtual Task<KvLease> GrantLeaseAsync(TimeSpan ttl, CancellationToken cancellationToken = default) =>
        KvLease.GrantAsync(Connection, ttl, cancellationToken);

    /// <summary>Revokes a lease and deletes its keys. The lease may belong to another client.</summary>
    /// <exception cref="KvLeaseNotFoundException">It has already ended.</exception>
    /// <example><code>
    /// if (await kv.GetAsync("services/orders/1") is { LeaseId: not 0 } instance)
    /// {
    ///     await kv.RevokeLeaseAsync(instance.LeaseId);         // its process is gone: remove it from the list at once
    /// }
    /// </code></example>
    public virtual Task RevokeLeaseAsync(long leaseId, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(Rpcs.Revoke, new LeaseRevokeRequest { ID = leaseId }, cancellationToken);

    /// <summary>Deletes the history before a revision. The current state is not affected.</summary>
    /// <exception cref="KvCompactedException">It has already been deleted.</exception>
    /// <example><code>
    /// var now = (await kv.ListAsync("config/color")).Revision;
    /// await kv.CompactAsync(now - 10_000);                     // keeps the last ten thousand changes
    /// </code></example>
    public virtual Task CompactAsync(long revision, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(Rpcs.Compact, new CompactionRequest { Revision = revision }, cancellationToken);

    /// <summary>Uses other options for all further calls, including those of leases and watches.</summary>
    /// <exception cref="ArgumentException">One of the endpoints is not a valid address; the previous options stay in effect.</exception>
    internal void Use(KvClientOptions options) => Connection.Use(options);

    /// <summary>Closes all connections. Leases that were not disposed expire on the server.</summary>
    public virtual void Dispose()
    {
        _connection?.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <inheritdoc cref="Dispose"/>
    public virtual async ValueTask DisposeAsync()
    {
        if (_session is not null)
        {
            await _session.DisposeAsync().ConfigureAwait(false);
        }

        Dispose();
        GC.SuppressFinalize(this);
    }
}
