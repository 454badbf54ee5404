using Kv.Gateway.Logging;

namespace Kv.Gateway.Kestrel;

/// <summary>Logs that clients are refused for lack of file handles: at most one line a minute, with the number of refusals.</summary>
internal sealed class TurnedAwayClients(HandleReserve reserve, ILogger log, TimeProvider clock)
{
    private readonly LogRateLimiter _lines = new(clock, burst: 1, TimeSpan.FromMinutes(1));

    /// <summary>Counts a refusal, and logs it unless a line was logged in the last minute.</summary>
    public void Log()
    {
        if (_lines.TryTake(out var unlogged))
        {
            log.ClientsTurnedAway(reserve.Limit!.Value, reserve.Reserved, unlogged + 1);
        }
    }
}
