using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>Is told of the calls to one method: for metrics, logs and traces.</summary>
/// <remarks>Thread-safe. A call costs each of its methods once, a message one more, so they are quick.</remarks>
internal interface ICallObserver
{
    /// <summary>A call begins.</summary>
    /// <returns>The call's trace, which <see cref="Ended"/> gets back; null without one.</returns>
    object? Begun(ICallClient client);

    /// <summary>A request of so many bytes was read.</summary>
    void Received(int bytes);

    /// <summary>A response of so many bytes was written.</summary>
    void Sent(int bytes);

    /// <summary>A service threw what is no status.</summary>
    void Failed(Exception failure);

    /// <summary>A call has ended, and nothing works on it any more.</summary>
    void Ended(in CallEnd end);
}

/// <summary>The end of a call.</summary>
/// <param name="Code">Its status.</param>
/// <param name="Started">Timestamp of its head.</param>
/// <param name="Requested">Timestamp of its only request; 0 when there was none, or a stream of them. A client may take its time until then.</param>
/// <param name="Trace">From <see cref="ICallObserver.Begun"/>.</param>
/// <param name="Client">Its client.</param>
internal readonly record struct CallEnd(StatusCode Code, long Started, long Requested, object? Trace, ICallClient Client);
