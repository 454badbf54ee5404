using System.Buffers;
using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>A call of a method that takes one request. As in grpc-go, any further data from the client is ignored.</summary>
internal abstract class OneRequestCall<TRequest, TResponse>(GrpcMethod<TRequest, TResponse> method, ICallTransport transport) : GrpcCall(method, transport)
    where TRequest : class
    where TResponse : class
{
    /// <summary>Plain requests of one frame up to this size are not accounted for, which would slow down every call.</summary>
    private const int SmallBytes = 2048;

    private readonly GrpcMethod<TRequest, TResponse> _method = method;
    private PooledBuffer? _begun;                              // a request that comes in several frames
    private UploadBuffer? _upload;                             // the same for a large request, which the transport accounts for
    private int _held;                                         // bytes of an incomplete request that are accounted for
    private int _running;                                      // the same for the complete request
    private bool _hasRequest;                                  // true also if no request will come

    /// <inheritdoc/>
    public sealed override void Receive(in ReadOnlySequence<byte> data, bool isLast)
    {
        Transport.Consume((int)data.Length);
        if (Volatile.Read(ref _hasRequest))
        {
            return;
        }

        if (_upload is not null)
        {
            ContinueUpload(_upload, data, isLast);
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
        else if (hasPrefix && prefix.Length > Upload.FirstBytes)
        {
            BeginUpload(prefix, all);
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

        if (Volatile.Read(ref _running) > 0)
        {
            Transport.HoldRunning(-Interlocked.Exchange(ref _running, 0));
        }
    }

    /// <summary>Collects a large request in small arrays, because many short-lived large ones fragment a small heap.</summary>
    private void BeginUpload(MessagePrefix prefix, in ReadOnlySequence<byte> begun)
    {
        if (!Transport.TryBeginUpload((int)prefix.Length))
        {
            Refuse(_method.Behind);
            return;
        }

        _upload = new UploadBuffer(prefix);
        _upload.Write(begun.Slice(MessagePrefix.Bytes));
    }

    private void ContinueUpload(UploadBuffer upload, in ReadOnlySequence<byte> data, bool isLast)
    {
        upload.Write(data);
        if (upload.TryComplete(out var payload))
        {
            Take(payload, upload.Prefix.Flag != 0);
        }
        else if (isLast)
        {
            Refuse(_method.CutOff(MessagePrefix.Bytes)!.Value);
        }
    }

    private void Keep(in ReadOnlySequence<byte> data)
    {
        Transport.Hold(data.Length);
        Interlocked.Add(ref _held, (int)data.Length);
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
        var uncounted = _upload is null ? bytes : bytes - (int)payload.Length;     // an upload may have grown
        var isSmall = bytes <= SmallBytes && !isCompressed && _begun is null;
        if (uncounted > 0 && !isSmall)
        {
            Transport.HoldRunning(uncounted);
            Interlocked.Exchange(ref _running, uncounted);
        }

        _begun?.Dispose();
        _upload?.Dispose();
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
