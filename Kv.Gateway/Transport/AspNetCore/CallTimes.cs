using System.Diagnostics;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.AspNetCore;

/// <summary>A request feature with the timestamps of a call.</summary>
internal sealed class CallTimes(TimeLimit? timeLimit)
{
    /// <summary>When the request of a unary call had been read; 0 if it never was.</summary>
    public long Requested { get; private set; }

    /// <summary>The client's timeout; null without one.</summary>
    public TimeLimit? TimeLimit => timeLimit;

    public void EndReceiving() => Requested = Stopwatch.GetTimestamp();
}
