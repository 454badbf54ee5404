using System.Buffers;
using System.Diagnostics;
using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>A served gRPC method.</summary>
/// <param name="method">Its name and type.</param>
/// <param name="setup">Settings shared by all methods.</param>
internal abstract class GrpcMethod(IMethod method, GrpcServerSetup setup)
{
    private const int OffloadedCalls = 100;
    private static readonly TimeSpan LongInline = TimeSpan.FromMilliseconds(1);

    /// <summary>Number of upcoming calls to serve on the thread pool.</summary>
    private int _toOffload;

    /// <summary><c>/package.Service/Method</c>.</summary>
    public string Path { get; } = method.FullName;

    public bool IsUnary { get; } = method.Type == MethodType.Unary;

    public bool IsUrgent { get; } = setup.UrgentMethods.Contains(method.FullName);

    /// <summary>Records the method's calls.</summary>
    public ICallObserver Observer { get; } = setup.Monitor.Observe(method);

    /// <summary>The clock for deadlines.</summary>
    public TimeProvider Clock => setup.Clock;

    /// <summary>The status for a client that leaves responses unread while memory is short: see <see cref="ICallTransport.IsBehind"/>.</summary>
    public Status Behind { get; } = new(setup.BehindCode(), setup.BehindText);

    /// <summary>Creates a call; <see cref="GrpcCall.Start"/> begins it.</summary>
    public abstract GrpcCall Call(ICallTransport transport);

    /// <summary>Checks a message by its prefix; null if it is accepted.</summary>
    public Status? Refusal(MessagePrefix prefix, string? encoding) => MessageDecoder.Refusal(prefix, encoding, setup.MaxReceiveBytes);

    /// <summary>Returns the status for a request body that ended after <paramref name="received"/> bytes of a message; null if that is a valid end.</summary>
    public Status? CutOff(long received) => MessageDecoder.CutOff(received, method.Type);

    /// <summary>
    /// Whether a call should be served on the thread pool. By default the connection's reader serves it, which wakes no thread, but encoding a response of
    /// megabytes there blocks the connection's other calls. So after a slow call, the method's next calls go to the thread pool.
    /// </summary>
    public bool ShouldOffload() => Volatile.Read(ref _toOffload) > 0 && Interlocked.Decrement(ref _toOffload) >= 0;

    /// <summary>Records how long a call kept the reader busy.</summary>
    public void RecordInlineTime(long started)
    {
        if (Stopwatch.GetElapsedTime(started) > LongInline)
        {
            Volatile.Write(ref _toOffload, OffloadedCalls);
        }
    }

    /// <summary>Reads a request and counts it.</summary>
    /// <exception cref="RpcException">The payload is not a valid request.</exception>
    protected T Read<T>(Marshaller<T> marshaller, in ReadOnlySequence<byte> payload, bool isCompressed, out int bytes)
    {
        var message = isCompressed ? new ReadOnlySequence<byte>(MessageDecoder.Unpack(payload, setup.MaxReceiveBytes)) : payload;
        var allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
        var request = MessageDecoder.Read(marshaller, message, isStream: method.Type is not MethodType.Unary);

        // The objects of a transaction with many short operations take several times its size. Those of an ordinary request are not worth counting.
        const int OrdinaryObjectBytes = 2048;
        var objectBytes = GC.GetAllocatedBytesForCurrentThread() - allocatedBefore - OrdinaryObjectBytes;
        bytes = (int)Math.Clamp(objectBytes, message.Length, int.MaxValue);
        Observer.Received((int)payload.Length);
        return request;
    }

    /// <summary>Writes a response and counts it.</summary>
    protected DataWriter Write<T>(Marshaller<T> marshaller, T response)
    {
        var data = MessageSerializer.Write(marshaller, response);
        Observer.Sent(data.Length - MessagePrefix.Bytes);
        return data;
    }
}

/// <summary>A gRPC method with its message types.</summary>
internal abstract class GrpcMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, GrpcServerSetup setup) : GrpcMethod(method, setup)
    where TRequest : class
    where TResponse : class
{
    private readonly Marshaller<TRequest> _requests = method.RequestMarshaller;
    private readonly Marshaller<TResponse> _responses = method.ResponseMarshaller;

    /// <summary>Reads a request and counts it.</summary>
    /// <param name="payload">Its bytes.</param>
    /// <param name="isCompressed">Whether they are compressed.</param>
    /// <param name="bytes">The size after decompression, or that of its objects if they take more.</param>
    /// <exception cref="RpcException">The payload is not a valid request.</exception>
    public TRequest Read(in ReadOnlySequence<byte> payload, bool isCompressed, out int bytes) => Read(_requests, payload, isCompressed, out bytes);

    /// <summary>Writes a response and counts it.</summary>
    public DataWriter Write(TResponse response) => Write(_responses, response);
}
