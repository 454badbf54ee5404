using Microsoft.Extensions.Logging;

namespace Kv.Client.Connections;

/// <summary>Tracks whether the cluster is reachable, for all users of one client, so that an outage is logged once.</summary>
/// <remarks><code>
///   A fails                    nothing yet
///   B answers                  A did not answer; switching to B
///   A fails, B fails           none answers
///   both fail again            nothing
///   A answers                  A answers again
/// </code></remarks>
/// <param name="endpoints">The members' addresses.</param>
/// <param name="clock">Measures the duration of an outage.</param>
/// <param name="log">Receives the log lines.</param>
internal sealed class Reachability(Uri[] endpoints, TimeProvider clock, ILogger log)
{
    private readonly Lock _lock = new();
    private readonly bool[] _failed = new bool[endpoints.Length];
    private (int Endpoint, string Reason)? _left;
    private volatile bool _isTroubled;
    private volatile TaskCompletionSource? _lost;
    private long _lostAt;
    private long _answered;
    private int _losses;

    /// <summary>Whether no endpoint answers.</summary>
    public bool IsLost => _lost is not null;

    /// <summary>The number of outages, so that a caller can check whether one caused its failure.</summary>
    public int Losses => Volatile.Read(ref _losses);

    /// <summary>Completes when an endpoint answers; already complete while one does.</summary>
    public Task Recovered => _lost?.Task ?? Task.CompletedTask;

    /// <summary>Records a response, including a refusal.</summary>
    /// <param name="endpoint">The endpoint that answered.</param>
    /// <param name="since">The start of the call, at or after which the endpoint was alive.</param>
    public void Answered(int endpoint, long since)
    {
        // Each side writes with a full fence: either this sees a concurrent failure, or that sees this response.
        for (var last = Volatile.Read(ref _answered); since > last; last = Volatile.Read(ref _answered))
        {
            Interlocked.CompareExchange(ref _answered, since, last);
        }

        if (_isTroubled)
        {
            Recover(endpoint);
        }
    }

    /// <summary>Records a failure.</summary>
    /// <param name="endpoint">The endpoint that did not answer.</param>
    /// <param name="since">The start of the call. If a later call was answered, the failure is attributed to this call and not to the endpoint.</param>
    /// <param name="reason">For the log.</param>
    /// <param name="wasCurrent">Whether the calls went to this endpoint. A late lease renewal also goes to the others, whose failures are no failover.</param>
    public void Failed(int endpoint, long since, string reason, bool wasCurrent = true)
    {
        lock (_lock)
        {
            _left ??= wasCurrent ? (endpoint, reason) : null;
            Interlocked.Exchange(ref _isTroubled, true);
            _failed[endpoint] |= Volatile.Read(ref _answered) <= since;
            if (_lost is null && Array.TrueForAll(_failed, static failed => failed))
            {
                (_lost, _lostAt) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), clock.GetTimestamp());
                _losses++;
                log.ClusterLost(string.Join(", ", endpoints.Select(static one => one.Authority)), reason);
            }
        }
    }

    private void Recover(int endpoint)
    {
        lock (_lock)
        {
            if (_lost is { } lost)
            {
                _lost = null;
                log.ClusterBack(endpoints[endpoint], clock.GetElapsedTime(_lostAt).TotalSeconds);
                lost.SetResult();
            }
            else if (_left is { } left && left.Endpoint != endpoint)
            {
                log.WentOn(endpoints[left.Endpoint], left.Reason, endpoints[endpoint]);
            }

            Array.Clear(_failed);
            (_left, _isTroubled) = (null, false);
        }
    }
}
