using System.Buffers;
using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>A call of a method that takes one request. As in grpc-go, any further data from the client is ignored.</summary>
internal abstract class OneRequestCall<TRequest, TResponse>(GrpcMethod<TRequest, TResponse> method, ICallTransport transport) : GrpcCall(method, transport)
    where TRequest : class
    where TResponse : class
{
    private readonly GrpcMethod<TRequest, TResponse> _method = method;
    private PooledBuffer? _begun;                              // a request that comes in several frames
    private int _held;                                         // bytes of the request currently accounted for
    private bool _hasRequest;                                  // true also if no request will come

    /// <inheritdoc/>
    public sealed override void Receive(in ReadOnlySequence<byte> data, bool isLast)
    {
        Transport.Consume((int)data.Length);
        if (Volatile.Read(ref _hasRequest))
        {
            return;
        }

        var all = data;
        if (_begun is not null)
        {
            Keep(data);
            all = new ReadOnlySequence<byte>(_begun.Unread);
        }

        var hasPrefix = MessagePrefix.TryRead(all, out var prefix);
        var encoding = hasPrefix ? Transport.Header("grpc-encoding") : null;
        if (hasPrefix && _method.Refusal(prefix, encoding) is { } refusal)
        {
            Refuse(refusal);
        }
        else if (hasPrefix && all.Length - MessagePrefix.Bytes >= prefix.Length)
        {
            Take(all.Slice(MessagePrefix.Bytes, prefix.Length), prefix.Flag != 0);
        }
        else if (isLast)
        {
            Refuse(_method.CutOff(all.Length)!.Value);
        }
        else if (Transport.IsBehind)
        {
            Refuse(_method.Behind);
        }
        else if (_begun is null)
        {
            Keep(data);
        }
    }

    /// <inheritdoc/>
    public sealed override void Break(RpcException refusal)
    {
        Refuse(refusal.Status);
    }

    /// <inheritdoc/>
    public override void Abort()
    {
        Refuse(new Status(StatusCode.Cancelled, "context canceled"));
        base.Abort();
    }

    /// <summary>Runs the service.</summary>
    protected abstract void Run(TRequest request);

    /// <inheritdoc/>
    protected sealed override void OnEnded() => Release();

    private void Release()
    {
        if (Interlocked.Exchange(ref _held, 0) is > 0 and var held)
        {
            Transport.Hold(-held);
        }
    }

    private void Count(int bytes)
    {
        Transport.Hold(bytes);
        Interlocked.Add(ref _held, bytes);
    }

    private void Keep(in ReadOnlySequence<byte> data)
    {
        Count((int)data.Length);
        if (Volatile.Read(ref _hasRequest))
        {
            Release();                                         // the deadline has passed meanwhile
        }

        _begun ??= new PooledBuffer();
        data.CopyTo(_begun.Next((int)data.Length));
    }

    private void Take(in ReadOnlySequence<byte> payload, bool isCompressed)
    {
        TRequest request;
        int bytes;
        try
        {
            request = _method.Read(payload, isCompressed, out bytes);
        }
        catch (RpcException refused)
        {
            Refuse(refused.Status);
            return;
        }

        Release();
        if (isCompressed || _begun is not null)
        {
            Count(bytes);   // until the call ends. A request in one frame is small, and counting it would slow down every call
        }

        _begun?.Dispose();
        if (!Interlocked.Exchange(ref _hasRequest, true))
        {
            Run(request);
        }
        else
        {
            Release();                                         // the deadline has passed meanwhile
        }
    }

    /// <summary>
    /// Ends the call, unless the service has started. The deadline timer may call this concurrently with the reader, so it does not touch the reader's buffer.
    /// </summary>
    private void Refuse(Status status)
    {
        if (!Interlocked.Exchange(ref _hasRequest, true))
        {
            End(status);
        }
    }
}
