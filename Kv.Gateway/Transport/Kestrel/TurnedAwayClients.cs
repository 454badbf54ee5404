using Kv.Gateway.Logging;

namespace Kv.Gateway.Kestrel;

/// <summary>Logs that clients are turned away for want of file handles: one line, then one a minute with the number since.</summary>
/// <param name="reserve">The handles that are kept.</param>
/// <param name="log">Receives the lines.</param>
/// <param name="clock">For the minutes.</param>
internal sealed class TurnedAwayClients(HandleReserve reserve, ILogger log, TimeProvider clock)
{
    private readonly LogRateLimiter _lines = new(clock, burst: 1, TimeSpan.FromMinutes(1));

    /// <summary>Counts one, and logs it unless there was a line lately.</summary>
    public void Log()
    {
        if (_lines.TryTake(out var unlogged))
        {
            log.ClientsTurnedAway(reserve.Limit!.Value, reserve.Reserved, unlogged + 1);
        }
    }
}
