using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Client.Connections;

/// <summary>Renews a lease. When the answer is late, it sends the renewal to all members, again and again, and takes the first answer.</summary>
/// <remarks>
/// A renewal may be repeated without harm. Earlier attempts stay open, so a slow network still works. New attempts are needed even at a member that is
/// well, because it may have forwarded the earlier ones to a silent leader.
/// </remarks>
/// <param name="connection">The cluster.</param>
/// <param name="id">The lease.</param>
/// <param name="ttl">Its TTL.</param>
internal sealed class LeaseRenewal(KvConnection connection, long id, TimeSpan ttl)
{
    /// <summary>Time without a leader that a lease should survive. By default, an election starts 1 to 2 s after the leader falls silent.</summary>
    private static readonly TimeSpan _election = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan _shortestInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Returns the time between renewals. A short lease is renewed more often than asked, so that the rest of its time covers an election.</summary>
    /// <param name="usable">The time after a renewal at which the lease counts as lost.</param>
    /// <param name="asked">The longest interval.</param>
    public static TimeSpan IntervalOf(TimeSpan usable, TimeSpan asked) =>
        TimeSpan.FromTicks(Math.Min(asked.Ticks, Math.Max(_shortestInterval.Ticks, (usable - _election).Ticks)));

    /// <summary>Renews the lease once. At most seven attempts per member are open at a time.</summary>
    /// <returns>When the answered attempt was sent, and the remaining seconds: 0 if the lease has ended. Null if it was cancelled.</returns>
    public async Task<(long Sent, long Seconds)?> RenewAsync(CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var (open, failures) = (new List<Task<Answer>>(), 0);
        try
        {
            for (var members = 1; !end.IsCancellationRequested; members = connection.Endpoints.Count())
            {
                if (open.Count > 0)
                {
                    connection.SuspectCurrent();
                }

                var first = connection.Current;
                for (var i = 0; i < members; i++)
                {
                    open.Add(SendAsync(first + i, end.Token));
                }

                var next = Task.Delay(ttl / 20, connection.Clock, end.Token);
                while (await Task.WhenAny([.. open, next]).ConfigureAwait(false) is Task<Answer> done)
                {
                    open.Remove(done);
                    var answer = await done.ConfigureAwait(false);
                    if (answer.Failure is null)
                    {
                        return (answer.Sent, answer.Seconds);
                    }

                    // Log only if the cluster is reachable, every member was tried, and the lease still was not renewed.
                    if (!end.IsCancellationRequested && ++failures == connection.Endpoints.Count() + 1 && !connection.IsLost)
                    {
                        connection.Log.LeaseNotRenewed(id, answer.Failure);
                    }
                }
            }

            return null;
        }
        finally
        {
            await end.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(open).ConfigureAwait(false);
        }
    }

    private async Task<Answer> SendAsync(int endpoint, CancellationToken cancellationToken)
    {
        var sent = connection.Clock.GetTimestamp();
        try
        {
            using var stream = await connection.OpenAsync(Rpcs.KeepAlive, new LeaseKeepAliveRequest { ID = id }, ttl / 3, cancellationToken, endpoint)
                .ConfigureAwait(false);
            return new Answer(sent, await ReadAsync(stream, cancellationToken).ConfigureAwait(false), Failure: null);
        }
        catch (Exception failure) when (failure is RpcException or KvException or OperationCanceledException or ObjectDisposedException)
        {
            return new Answer(sent, 0, failure is RpcException rpc ? rpc.Status.Detail : failure.Message);
        }
    }

    private async Task<long> ReadAsync(KvStream<LeaseKeepAliveResponse> stream, CancellationToken cancellationToken)
    {
        try
        {
            stream.CompleteRequest();
            var answer = await stream.ReadAsync().ConfigureAwait(false)
                ?? throw new RpcException(new Status(StatusCode.Unavailable, "the server ended the stream without an answer"));
            await stream.ReadAsync().ConfigureAwait(false);      // read to the end, because an unfinished stream would be reset
            connection.Answered(stream);
            return answer.TTL;
        }
        catch (RpcException failure) when (!cancellationToken.IsCancellationRequested && failure.StatusCode != StatusCode.DeadlineExceeded)
        {
            // A timeout is not held against the member, which may be waiting for a silent leader. The probes tell the difference.
            connection.MayRecover(failure, stream);
            throw;
        }
    }

    private readonly record struct Answer(long Sent, long Seconds, string? Failure);
}
