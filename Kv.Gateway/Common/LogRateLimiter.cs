namespace Kv.Gateway.Common;

/// <summary>
/// Rate-limits one kind of log line: allows a burst, then one line per interval. For lines that untrusted clients can trigger, which could otherwise fill the
/// disk. Thread-safe.
/// </summary>
/// <param name="burst">Number of lines allowed at once.</param>
/// <param name="every">Interval after which one more line is allowed; one second by default.</param>
internal sealed class LogRateLimiter(TimeProvider clock, int burst = 20, TimeSpan? every = null)
{
    private readonly double _seconds = every?.TotalSeconds ?? 1;
    private readonly Lock _gate = new();
    private DateTimeOffset _filled;
    private double _left = burst;
    private long _unlogged;

    /// <summary>Requests permission to log one line.</summary>
    /// <param name="unlogged">Number of lines suppressed since the last logged line.</param>
    /// <returns>Whether it may be logged.</returns>
    public bool TryTake(out long unlogged)
    {
        lock (_gate)
        {
            var now = clock.GetUtcNow();
            _left = Math.Min(burst, _left + (Math.Max(0, (now - _filled).TotalSeconds) / _seconds));
            _filled = now;
            if (_left < 1)
            {
                _unlogged++;
                unlogged = 0;
                return false;
            }

            _left--;
            (unlogged, _unlogged) = (_unlogged, 0);
            return true;
        }
    }
}
