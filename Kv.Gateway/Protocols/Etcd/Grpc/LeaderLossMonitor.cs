using Grpc.Core;

namespace Kv.Gateway.Grpc;

/// <summary>Ends the streams that require a leader (metadata <c>hasleader: true</c>) when there has been none for three election timeouts.</summary>
/// <remarks>
/// Source: docs/reference/semantics/watch.md §8. Like etcd, it checks once per election timeout and counts the misses, so a quick election ends no streams.
/// With the defaults, a stream ends 3 s after the leader is lost.
/// </remarks>
public sealed class LeaderLossMonitor : IDisposable
{
    /// <summary>Number of consecutive checks without a leader after which streams are ended.</summary>
    public const int LooksWithout = 3;

    /// <summary>Name of the metadata.</summary>
    public const string Metadata = "hasleader";

    private readonly Func<bool> _hasLeader;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private CancellationTokenSource _lost = new();
    private int _without;

    /// <summary>Starts checking.</summary>
    public LeaderLossMonitor(Func<bool> hasLeader, TimeSpan electionTimeout, TimeProvider clock)
    {
        ArgumentNullException.ThrowIfNull(clock);
        _hasLeader = hasLeader;
        _timer = clock.CreateTimer(static watch => ((LeaderLossMonitor)watch!).Check(), this, electionTimeout, electionTimeout);
    }

    /// <summary>Returns a token that is cancelled when the leader is lost, if the call requires one; else never.</summary>
    public CancellationToken LostFor(ServerCallContext call) => IsAsked(call.RequestHeaders.GetValue(Metadata)) ? Lost : CancellationToken.None;

    /// <summary>The token that is cancelled when the leader is lost; replaced by a new one afterwards.</summary>
    public CancellationToken Lost
    {
        get
        {
            lock (_gate)
            {
                return _lost.Token;
            }
        }
    }

    /// <summary>Whether the metadata's value requires a leader.</summary>
    public static bool IsAsked(string? value) => value == "true";

    /// <summary>Checks once whether there is a leader; called by the timer.</summary>
    internal void Check()
    {
        CancellationTokenSource? lost = null;
        lock (_gate)
        {
            _without = _hasLeader() ? 0 : _without + 1;
            if (_without >= LooksWithout)
            {
                (lost, _lost, _without) = (_lost, new CancellationTokenSource(), 0);
            }
        }

        if (lost is not null)
        {
            _ = EndAsync(lost);                                // off the timer's thread, because ending a thousand streams takes a while
        }
    }

    private static async Task EndAsync(CancellationTokenSource lost)
    {
        await lost.CancelAsync().ConfigureAwait(false);
        lost.Dispose();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer.Dispose();
        lock (_gate)
        {
            _lost.Dispose();
        }
    }
}
