using System.Diagnostics;

namespace Kv.Gateway.Http2.Calls;

/// <summary>The timeout that a client has set for a call. Unlike a deadline, it does not depend on the wall clock.</summary>
/// <param name="Started">Timestamp at which the call's headers were read.</param>
/// <param name="InputDelay">The time for which they had waited by then.</param>
internal readonly record struct TimeLimit(long Started, TimeSpan Timeout, TimeSpan InputDelay)
{
    public TimeSpan Elapsed => InputDelay + Stopwatch.GetElapsedTime(Started);
}
