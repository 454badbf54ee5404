using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>Observes the calls to one method, for metrics, logs and traces.</summary>
/// <remarks>Implementations must be thread-safe and fast: they run for every call and every message.</remarks>
internal interface ICallObserver
{
    /// <summary>A call begins.</summary>
    /// <returns>The call's trace, which <see cref="Ended"/> gets back; null without one.</returns>
    object? Begun(ICallClient client);

    /// <summary>A request message was read.</summary>
    void Received(int bytes);

    /// <summary>A response message was written.</summary>
    void Sent(int bytes);

    /// <summary>Returns the status for an expected exception other than <see cref="RpcException"/>; null for any other.</summary>
    Status? StatusOf(Exception failure);

    /// <summary>A service threw an unexpected exception.</summary>
    void Failed(Exception failure);

    /// <summary>A call has ended, and all work on it has finished.</summary>
    void Ended(in CallEnd end);
}

/// <summary>The end of a call.</summary>
/// <param name="Code">Its status.</param>
/// <param name="Started">Timestamp at which its headers arrived.</param>
/// <param name="Requested">Timestamp at which its unary request arrived; 0 for streams and calls without a request. Time before this is the client's.</param>
/// <param name="Trace">From <see cref="ICallObserver.Begun"/>.</param>
internal readonly record struct CallEnd(StatusCode Code, long Started, long Requested, object? Trace, ICallClient Client)
{
    /// <summary>The text of a status other than OK.</summary>
    public string? Text { get; init; }
}
