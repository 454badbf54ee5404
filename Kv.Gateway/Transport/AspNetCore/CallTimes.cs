using System.Diagnostics;
using System.Runtime.CompilerServices;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.AspNetCore;

/// <summary>A request feature with the timestamps of a call. Dispose it when the call has ended.</summary>
internal sealed class CallTimes(TimeLimit? timeLimit) : IDisposable
{
    private StrongBox<int>? _unreceivedCalls;

    /// <summary>When the request of a unary call had been read; 0 if it never was.</summary>
    public long Requested { get; private set; }

    /// <summary>The client's timeout; null without one.</summary>
    public TimeLimit? TimeLimit => timeLimit;

    /// <summary>Counts a unary call among its connection's <see cref="ICallClient.UnreceivedCalls"/>.</summary>
    public void BeginReceiving(StrongBox<int> unreceivedCalls)
    {
        _unreceivedCalls = unreceivedCalls;
        Interlocked.Increment(ref unreceivedCalls.Value);
    }

    public void EndReceiving()
    {
        Requested = Stopwatch.GetTimestamp();
        Dispose();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _unreceivedCalls, null) is { } unreceivedCalls)
        {
            Interlocked.Decrement(ref unreceivedCalls.Value);
        }
    }
}
