using System.Collections.Concurrent;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;

namespace Kv.Client.Sessions;

/// <summary>
/// A client's session for transactions that are applied exactly once, even if they are sent several times: a lease, and marker keys that count them.
/// </summary>
/// <remarks>
/// Each transaction in progress has its own marker (<see cref="WriteMarker"/>), which a later one reuses. All markers are deleted with the lease, and none can
/// be written after that. So a transaction that is sent again after its session has ended is refused, and never applied twice.
/// </remarks>
/// <param name="connection">The cluster.</param>
/// <param name="prefix">Prefix of the markers' keys.</param>
internal sealed class WriteSession(KvConnection connection, string prefix) : IAsyncDisposable
{
    private static readonly TimeSpan _ttl = TimeSpan.FromMinutes(1);
    private readonly ConcurrentBag<WriteMarker> _idle = [];
    private readonly SemaphoreSlim _turn = new(1);
    private KvLease? _lease;
    private int _markers;

    /// <summary>Sends a transaction until its outcome is known.</summary>
    /// <exception cref="KvUnavailableException">No member answered until the session ended.</exception>
    public async Task<KvOutcome> CommitAsync(TxnRequest transaction, CancellationToken cancellationToken)
    {
        while (true)
        {
            var marker = await TakeAsync(cancellationToken).ConfigureAwait(false);
            if (await SendAsync(marker, marker.Guard(transaction), cancellationToken).ConfigureAwait(false) is { } outcome)
            {
                _idle.Add(marker.Next());
                return outcome;
            }

            await ReplaceAsync(marker.Lease).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_lease is { } lease)
        {
            await lease.DisposeAsync().ConfigureAwait(false);
        }

        _turn.Dispose();
    }

    /// <summary>
    /// Sends a guarded transaction until it is answered. Returns null if the session had already ended on the server, so that nothing was applied.
    /// </summary>
    private async Task<KvOutcome?> SendAsync(WriteMarker marker, TxnRequest guarded, CancellationToken cancellationToken)
    {
        KvUnavailableException? lost = null;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var outcome = marker.Read(await connection.CallAsync(Rpcs.RetriedTxn, guarded, cancellationToken).ConfigureAwait(false));
                return outcome is null && lost is not null ? throw lost : outcome;
            }
            catch (KvUnavailableException failure) when (failure != lost)
            {
                lost = failure.MayBeApplied ? failure : lost;
                if (!marker.Lease.IsHeld)
                {
                    throw lost ?? failure;
                }
            }
            catch (KvException refusal) when (refusal is not KvUnavailableException)
            {
                // An earlier attempt may have been applied, and this one refused because of a later change: the quota, a permission or an expired lease.
                if (lost is not null)
                {
                    return await FindAsync(marker, lost, cancellationToken).ConfigureAwait(false);
                }

                if (refusal is KvLeaseNotFoundException && await HasEndedAsync(marker.Lease, cancellationToken).ConfigureAwait(false))
                {
                    return null;
                }

                _idle.Add(marker);                               // the transaction was not applied, so the marker is unchanged
                throw;
            }

            await connection.PauseAsync(attempt, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Reads the outcome of a transaction whose answer was lost. Throws <paramref name="lost"/> if it cannot be determined.</summary>
    private async Task<KvOutcome> FindAsync(WriteMarker marker, KvUnavailableException lost, CancellationToken cancellationToken)
    {
        try
        {
            return marker.Read((await connection.CallAsync(Rpcs.Range, new RangeRequest { Key = marker.Key }, cancellationToken).ConfigureAwait(false)).Kvs)
                ?? throw lost;
        }
        catch (KvException)
        {
            throw lost;
        }
    }

    /// <summary>Whether the session's lease has ended on the server. If not, a lease used by the transaction itself is missing.</summary>
    private async Task<bool> HasEndedAsync(KvLease lease, CancellationToken cancellationToken) =>
        (await connection.CallAsync(Rpcs.TimeToLive, new LeaseTimeToLiveRequest { ID = lease.Id }, cancellationToken).ConfigureAwait(false)).TTL <= 0;

    /// <summary>Takes an idle marker or creates one.</summary>
    private async Task<WriteMarker> TakeAsync(CancellationToken cancellationToken)
    {
        while (_idle.TryTake(out var marker))
        {
            if (marker.Lease.IsHeld)
            {
                return marker;
            }
        }

        await _turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (_lease is not { IsHeld: true })
            {
                _lease = await KvLease.GrantAsync(connection, _ttl, cancellationToken).ConfigureAwait(false);
            }

            return new WriteMarker(_lease, $"{prefix}{_lease.Id:x}/{++_markers}");
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Makes the next transaction start a new session.</summary>
    private async Task ReplaceAsync(KvLease ended)
    {
        if (Interlocked.CompareExchange(ref _lease, null, ended) == ended)
        {
            await ended.DisposeAsync().ConfigureAwait(false);
        }
    }
}
