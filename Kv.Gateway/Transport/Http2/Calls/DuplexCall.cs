using System.Buffers;
using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>A bidirectional streaming method.</summary>
internal sealed class DuplexMethod<TRequest, TResponse>(
    Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse> handler, GrpcServerSetup setup)
        : GrpcMethod<TRequest, TResponse>(method, setup)
    where TRequest : class
    where TResponse : class
{
    /// <inheritdoc/>
    public override GrpcCall Call(ICallTransport transport) => new DuplexCall(this, handler, transport);

    /// <remarks>
    /// If the service is waiting when a request arrives, it continues on the connection's reader thread, so no thread is woken. When the client cancels, the
    /// request stream simply ends, without an exception.
    /// </remarks>
    private sealed class DuplexCall(GrpcMethod<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse> handler, ICallTransport transport)
        : GrpcCall(method, transport), IAsyncStreamReader<TRequest>
    {
        /// <summary>Bytes of requests buffered for the service before flow control stops the client.</summary>
        private const int HighWaterBytes = 64 * 1024;

        private static readonly Task<bool> _yes = Task.FromResult(true), _no = Task.FromResult(false);
        private readonly GrpcMethod<TRequest, TResponse> _method = method;
        private readonly Lock _gate = new();
        private readonly PooledBuffer _received = new();
        private TaskCompletionSource<bool>? _waiting;          // the service waits here for the next request
        private CancellationToken _cancel;
        private CancellationTokenRegistration _registration;
        private int _unconsumed;                               // received bytes that are not yet returned to the client's window
        private int _current;                                  // bytes of the current request, if it is large or was compressed
        private int _held;                                     // bytes of requests currently accounted for
        private RpcException? _broken;
        private bool _isLast;
        private bool _hasLeft;                                 // the service has returned and reads no more

        /// <inheritdoc/>
        public TRequest Current { get; private set; } = null!;

        /// <inheritdoc/>
        public override void Start()
        {
            base.Start();
            RunToEnd(() => handler(this, new ResponseWriter<TRequest, TResponse>(_method, Transport), this));
        }

        /// <inheritdoc/>
        public override void Receive(in ReadOnlySequence<byte> data, bool isLast)
        {
            TaskCompletionSource<bool>? waiting = null;
            var hasNext = false;
            RpcException? refusal = null;
            lock (_gate)
            {
                if (_hasLeft)
                {
                    _unconsumed += (int)data.Length;
                }
                else if (!data.IsEmpty)
                {
                    data.CopyTo(_received.Next((int)data.Length));
                    _unconsumed += (int)data.Length;
                }

                _isLast = isLast;
                if (_waiting is not null && TryAdvance(out hasNext, out refusal))
                {
                    (waiting, _waiting) = (_waiting, null);
                }
            }

            Consume();
            if (refusal is not null)
            {
                waiting?.TrySetException(refusal);
            }
            else
            {
                waiting?.TrySetResult(hasNext);
            }
        }

        /// <inheritdoc/>
        public override void Break(RpcException refusal)
        {
            lock (_gate)
            {
                _broken = refusal;
            }

            Take()?.TrySetException(refusal);
        }

        /// <inheritdoc/>
        public Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            Task<bool> next;
            lock (_gate)
            {
                if (IsAborted)
                {
                    return _no;
                }

                if (TryAdvance(out var hasNext, out var refusal))
                {
                    next = refusal is not null ? Task.FromException<bool>(refusal) : hasNext ? _yes : _no;
                }
                else
                {
                    next = (_waiting = new TaskCompletionSource<bool>()).Task;
                }
            }

            Consume();
            if (!next.IsCompleted && cancellationToken != _cancel)
            {
                _registration.Dispose();
                _cancel = cancellationToken;
                _registration = cancellationToken.UnsafeRegister(static call => ((DuplexCall)call!).Take()?.TrySetCanceled(), this);
            }

            if (cancellationToken.IsCancellationRequested)
            {
                Take()?.TrySetCanceled(cancellationToken);     // cancelled after the registration, but before anything waited
            }

            return next;
        }

        /// <inheritdoc/>
        public override void Abort()
        {
            MarkAborted();
            Take()?.TrySetResult(false);
            base.Abort();
        }

        /// <inheritdoc/>
        protected override void OnEnded()
        {
            _registration.Dispose();
            lock (_gate)
            {
                _hasLeft = true;
                _current = 0;
                _received.Dispose();
            }

            Consume();                                         // frees the connection's window, which its other calls share
        }

        private TaskCompletionSource<bool>? Take()
        {
            lock (_gate)
            {
                var waiting = _waiting;
                _waiting = null;
                return waiting;
            }
        }

        /// <summary>Takes the next request; false if it has not fully arrived.</summary>
        private bool TryAdvance(out bool hasNext, out RpcException? refusal)
        {
            (hasNext, refusal) = (false, null);
            var all = new ReadOnlySequence<byte>(_received.Unread);
            if (MessagePrefix.TryRead(all, out var prefix))
            {
                var encoding = Transport.Header("grpc-encoding");
                if (_method.Refusal(prefix, encoding) is { } status)
                {
                    refusal = new RpcException(status);
                    return true;
                }

                if (all.Length - MessagePrefix.Bytes >= prefix.Length)
                {
                    try
                    {
                        var isCompressed = prefix.Flag != 0;
                        Current = _method.Read(all.Slice(MessagePrefix.Bytes, prefix.Length), isCompressed, out var bytes);
                        _current = isCompressed || bytes > HighWaterBytes ? bytes : 0;
                    }
                    catch (RpcException refused)
                    {
                        refusal = refused;
                    }

                    _received.Take(MessagePrefix.Bytes + (int)prefix.Length);
                    hasNext = true;
                    return true;
                }

                if (Transport.IsBehind)
                {
                    refusal = new RpcException(_method.Behind);
                    return true;
                }
            }

            refusal = _broken ?? (_isLast && _method.CutOff(_received.Length) is { } cutOff ? new RpcException(cutOff) : null);
            return _isLast || refusal is not null;
        }

        /// <summary>Reopens the client's window, unless the service is slow. A service that waits for the rest of a request always reopens it.</summary>
        private void Consume()
        {
            int bytes;
            lock (_gate)
            {
                var held = _received.Length + _current;
                if (held != _held)
                {
                    Transport.Hold(held - _held);
                    _held = held;
                }

                if (_received.Length > HighWaterBytes && _waiting is null)
                {
                    return;
                }

                (bytes, _unconsumed) = (_unconsumed, 0);
            }

            if (bytes > 0)
            {
                Transport.Consume(bytes);
            }
        }
    }
}
