using System.Diagnostics;
using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>A method of one request and one response.</summary>
internal sealed class UnaryMethod<TRequest, TResponse>(
    Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse> handler, GrpcServerSetup setup)
    : GrpcMethod<TRequest, TResponse>(method, setup)
    where TRequest : class
    where TResponse : class
{
    /// <inheritdoc/>
    public override GrpcCall Call(ICallTransport transport) => new UnaryCall(this, handler, transport);

    private sealed class UnaryCall(GrpcMethod<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse> handler, ICallTransport transport)
        : OneRequestCall<TRequest, TResponse>(method, transport), IThreadPoolWorkItem
    {
        private readonly GrpcMethod<TRequest, TResponse> _method = method;
        private TRequest? _request;
        private Task<TResponse>? _answered;

        public void Execute() => Serve();

        protected override void Run(TRequest request)
        {
            _request = request;
            Requested = Stopwatch.GetTimestamp();
            if (Transport.IsBehind)
            {
                _ = WaitAsync();
                return;
            }

            if (_method.ShouldOffload())
            {
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
                return;
            }

            if (Serve())
            {
                _method.RecordInlineTime(Requested);           // a call that waits has done little here, however long the thread was paused
            }
        }

        /// <summary>Waits for response memory, which is freed when this client or another reads its responses, and then serves the call.</summary>
        private async Task WaitAsync()
        {
            if (await ClientMemory.WaitWhileAsync(() => Transport.IsBehind && !IsAborted, _method.Clock).ConfigureAwait(false))
            {
                Serve();
            }
            else
            {
                End(_method.Behind);
            }
        }

        /// <returns>Whether the service has returned its response without waiting.</returns>
        private bool Serve()
        {
            if (IsAborted)
            {
                Fail(new OperationCanceledException());        // the client has left while the call waited for a thread or for memory
                return false;
            }

            try
            {
                _answered = handler(_request!, this);
            }
            catch (Exception failure)
            {
                Fail(failure);
                return false;
            }

            if (_answered.IsCompleted)
            {
                Answer();
                return true;
            }

            _answered.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(Answer);
            return false;
        }

        private void Answer()
        {
            var answered = _answered!;
            _answered = null;                                  // the call may outlive its response, whose memory is then no longer counted
            if (!answered.IsCompletedSuccessfully)
            {
                Fail(answered.Exception?.InnerException ?? new OperationCanceledException());
                return;
            }

            DataWriter message;
            try
            {
                message = _method.Write(answered.Result);
            }
            catch (Exception failure)
            {
                Fail(failure);
                return;
            }

            Answer(message);
        }
    }
}
