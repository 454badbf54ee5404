using System.Net.Sockets;
using Grpc.Core;

namespace Kv.Load.Capacity;

/// <summary>The end of a load, with its text for the table.</summary>
internal sealed record Ending(Cause Cause, string Text)
{
    /// <summary>Whether the server might have taken more.</summary>
    public bool IsLowerBound => Cause is Cause.Timeout or Cause.Machine or Cause.LoadProgram;

    public static Ending ByMachine(string what) => new(Cause.Machine, $"**the machine**: {what}");

    public static Ending ByLoadProgram(string what) => new(Cause.LoadProgram, $"**the load program**: {what}");

    /// <summary>Whether an exception can result from a load. Any other is a bug in this program.</summary>
    public static bool IsExpected(Exception failure) => failure is RpcException or IOException or TimeoutException or InvalidDataException;

    /// <summary>Whether the server itself answered with an error, so that the request must have had no effect.</summary>
    public static bool IsRefusal(RpcException failure) => failure.Status.DebugException is null && !IsTimeout(failure);

    /// <summary>Classifies a failed call to a server that still runs.</summary>
    public static Ending Of(Exception failure, bool isMemoryFull) => failure.GetBaseException() switch
    {
        InvalidDataException wrong => new(Cause.Fault, $"wrong answer: {wrong.Message}"),
        OutOfMemoryException => ByLoadProgram("out of memory"),
        SocketException { SocketErrorCode: SocketError.TooManyOpenSockets or SocketError.AddressNotAvailable } socket => ByMachine(socket.Message),
        _ when IsTimeout(failure) && isMemoryFull => new(Cause.Memory, "stalled with full memory"),
        _ when IsTimeout(failure) => new(Cause.Timeout, "**a timeout** with free memory"),
        RpcException refusal => new(Cause.Refused, $"`{refusal.Status.Detail}`"),
        _ => new(Cause.Refused, "connection or stream closed"),
    };

    private static bool IsTimeout(Exception failure) => failure switch
    {
        TimeoutException or RpcException { StatusCode: StatusCode.DeadlineExceeded } => true,
        RpcException { Status.Detail: var text } =>
            text.Contains("timed out", StringComparison.Ordinal) || text.Contains("deadline exceeded", StringComparison.Ordinal),
        _ => false,
    };
}
