using System.Globalization;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;
using Kv.Client.Watching;

namespace Kv.Client;

/// <summary>A lease that is renewed automatically. Disposing of it revokes it and deletes its keys.</summary>
/// <remarks>
/// It counts as lost before the server can end it: a tenth of its TTL before the last confirmed renewal expires, by the machine's monotonic
/// clock. A process that stops at <see cref="Lost"/> therefore stops before another one can take over.
/// Extensions of the server use another type with this name, <c>Kv.Actors.Extensions.KvLease</c>.
/// </remarks>
/// <example><code>
/// await using var lease = await kv.GrantLeaseAsync(TimeSpan.FromSeconds(10));
/// await kv.PutAsync("services/orders/1", "http://10.0.0.1:8080", lease);
/// Console.WriteLine($"lease {lease}, in decimal {lease.Id}, outlives this process by {lease.Ttl}");
/// while (lease.IsHeld)
/// {
///     await WorkAsync(lease.Lost);
/// }
/// </code></example>
public sealed class KvLease : IAsyncDisposable
{
    /// <summary>Longer leases are renewed as if they had this TTL, because timers are limited to 49 days.</summary>
    private static readonly TimeSpan _longest = TimeSpan.FromDays(30);

    /// <summary>The least number of renewals per TTL.</summary>
    private const int Renewals = 3;

    private readonly KvConnection? _connection;
    private readonly CancellationTokenSource _lost;
    private readonly CancellationTokenSource _disposed = new();
    private readonly TimeSpan _counted;
    private readonly TimeSpan _usable;
    private readonly TimeSpan _interval;
    private readonly Task _renewing;
    private long _renewed;
    private volatile string? _lossReason;

    /// <summary>A lease without a server, for tests.</summary>
    internal KvLease(long id, TimeSpan ttl, CancellationToken lost)
    {
        (Id, Ttl, _lost, _renewing) = (id, ttl, CancellationTokenSource.CreateLinkedTokenSource(lost), Task.CompletedTask);
    }

    private KvLease(KvConnection connection, long id, TimeSpan ttl, long granted, int renewals)
    {
        (_connection, Id, Ttl, _renewed) = (connection, id, ttl, granted);
        _counted = ttl < _longest ? ttl : _longest;
        _usable = _counted - (_counted / 10);
        _interval = LeaseRenewal.IntervalOf(_usable, _counted / renewals);
        _lost = new CancellationTokenSource(_usable, connection.Clock);
        Confirm(connection, granted);
        _renewing = RenewAsync(connection);
    }

    /// <summary>The lease's id. <see cref="ToString"/> returns it in hex, as etcdctl prints it.</summary>
    public long Id { get; }

    /// <summary>Time until the lease ends without a renewal: the requested time, or the server's minimum if that is longer.</summary>
    public TimeSpan Ttl { get; }

    /// <summary>Cancelled when the lease is about to end or has ended. Its keys are deleted, or soon will be.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Whether it is still held. This is reliable even after the process was paused.</summary>
    public bool IsHeld => !_lost.IsCancellationRequested && !_disposed.IsCancellationRequested
        && (_connection is null || _connection.Clock.GetElapsedTime(Volatile.Read(ref _renewed)) < _usable);

    /// <summary>The id in hex, as etcdctl prints it.</summary>
    public override string ToString() => Id.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Revokes the lease and deletes its keys. If no server answers, the lease expires after <see cref="Ttl"/>.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_disposed.IsCancellationRequested)
        {
            return;
        }

        await _disposed.CancelAsync().ConfigureAwait(false);
        await _renewing.ConfigureAwait(false);
        _lost.CancelAfter(Timeout.InfiniteTimeSpan);             // it was released, not lost
        if (_connection is null)
        {
            return;
        }

        try
        {
            await _connection.CallAsync(Rpcs.Revoke, new LeaseRevokeRequest { ID = Id }, CancellationToken.None).ConfigureAwait(false);
        }
        catch (KvLeaseNotFoundException)
        {
            return;                                              // it has ended already
        }
        catch (ObjectDisposedException)
        {
            return;                                              // the client was disposed first; the lease will expire
        }
        catch (KvException failure)
        {
            if (!_connection.IsLost)
            {
                _connection.Log.LeaseNotRevoked(Id, failure.Message);
            }
        }
    }

    internal static async Task<KvLease> GrantAsync(KvConnection connection, TimeSpan ttl, CancellationToken cancellationToken, int renewals = Renewals)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(ttl, TimeSpan.Zero);
        var sent = connection.Clock.GetTimestamp();
        var request = new LeaseGrantRequest { TTL = (long)Math.Ceiling(ttl.TotalSeconds) };
        var granted = await connection.CallAsync(Rpcs.Grant, request, cancellationToken).ConfigureAwait(false);
        if (connection.Clock.GetElapsedTime(sent).TotalSeconds > granted.TTL / 3.0)
        {
            // The call waited for a silent member or an election, and the TTL counts from its start. The unused lease expires.
            sent = connection.Clock.GetTimestamp();
            granted = await connection.CallAsync(Rpcs.Grant, request, cancellationToken).ConfigureAwait(false);
        }

        return new KvLease(connection, granted.ID, TimeSpan.FromSeconds(granted.TTL), sent, renewals);
    }

    /// <summary>Reports the loss of this lease when a key is gone, such as that of a lock which an operator has freed.</summary>
    /// <param name="key">A key that was written with this lease.</param>
    /// <param name="isOwn">Whether a version of the key still belongs to the holder.</param>
    internal void LoseWith(KvBytes key, Func<KvEntry, bool> isOwn)
    {
        if (_connection is not null)
        {
            _ = LoseWithAsync(_connection, key, isOwn);
        }
    }

    private async Task LoseWithAsync(KvConnection connection, KvBytes key, Func<KvEntry, bool> isOwn)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(_lost.Token, _disposed.Token, connection.Closed);
        await OwnedKey.WaitUntilGoneAsync(connection, key, isOwn, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!end.IsCancellationRequested && !connection.Closed.IsCancellationRequested)
        {
            _lossReason = "its key was deleted or taken over";
            await _lost.CancelAsync().ConfigureAwait(false);
        }
    }

    private async Task RenewAsync(KvConnection connection)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(_lost.Token, _disposed.Token, connection.Closed);
        var renewal = new LeaseRenewal(connection, Id, _counted);
        while (true)
        {
            var wait = _interval - connection.Clock.GetElapsedTime(_renewed);
            await Task.Delay(wait > TimeSpan.Zero ? wait : TimeSpan.Zero, connection.Clock, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (await renewal.RenewAsync(end.Token).ConfigureAwait(false) is not var (sent, seconds))
            {
                break;
            }

            if (seconds <= 0)
            {
                _lossReason = "it expired or was revoked on the server";
                await _lost.CancelAsync().ConfigureAwait(false);
                break;
            }

            Confirm(connection, sent);
        }

        if (_lost.IsCancellationRequested && !_disposed.IsCancellationRequested)
        {
            Telemetry.LostLeases.Add(1);
            connection.Log.LeaseLost(Id, _lossReason ?? $"not renewed for {connection.Clock.GetElapsedTime(_renewed).TotalSeconds:0.0} s");
        }
    }

    /// <summary>Measures the TTL from when the request was sent; the server's timer starts later.</summary>
    private void Confirm(KvConnection connection, long sent)
    {
        Volatile.Write(ref _renewed, sent);
        var left = _usable - connection.Clock.GetElapsedTime(sent);
        _lost.CancelAfter(left > TimeSpan.Zero ? left : TimeSpan.Zero);
    }
}
