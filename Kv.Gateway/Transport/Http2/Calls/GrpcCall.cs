using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Http2.Calls;

/// <summary>A gRPC call: collects the request, runs the service with this as its context, and sends the response and its status.</summary>
/// <remarks>
/// The connection's reader calls <see cref="Receive"/> and <see cref="Abort"/>, one at a time. The service runs on that thread until its first incomplete
/// await, and then on whichever thread continues it.
/// </remarks>
internal abstract partial class GrpcCall : ServerCallContext
{
    private const string HandlerText = "Exception was thrown by handler.";

    private static readonly AuthContext _nobody = new(null, []);       // the caller's identity is in the connection's features
    private readonly GrpcMethod _method;
    private readonly long _started;
    private readonly object? _trace;
    private Metadata? _headers;
    private Metadata? _trailers;
    private Dictionary<object, object>? _userState;
    private CancellationTokenSource? _over;
    private bool _isAnswered;
    private volatile bool _isAborted;

    /// <summary>Creates a call. The service runs when the request has arrived, or at once if the method takes a request stream.</summary>
    protected GrpcCall(GrpcMethod method, ICallTransport transport)
    {
        (_method, Transport) = (method, transport);
        _trace = method.Observer.Begun(transport);
        _started = Stopwatch.GetTimestamp();
    }

    /// <summary>The features of the client's connection, such as its certificate.</summary>
    public IFeatureCollection Features => Transport.Features;

    /// <summary>The connection to the client.</summary>
    protected ICallTransport Transport { get; }

    /// <summary>Timestamp at which a unary request arrived; 0 before that.</summary>
    protected long Requested { get; set; }

    /// <summary>Whether the client has disconnected or cancelled, or the deadline has passed.</summary>
    protected bool IsAborted => _isAborted;

    /// <inheritdoc/>
    protected override string MethodCore => _method.Path;

    /// <inheritdoc/>
    protected override string HostCore => "";

    /// <inheritdoc/>
    protected override string PeerCore => PeerOf(Transport.Remote);

    /// <inheritdoc/>
    protected override Metadata RequestHeadersCore => _headers ??= Transport.Metadata();

    /// <inheritdoc/>
    protected override Metadata ResponseTrailersCore => _trailers ??= [];

    /// <inheritdoc/>
    protected override Status StatusCore { get; set; }

    /// <inheritdoc/>
    protected override WriteOptions? WriteOptionsCore { get; set; }

    /// <inheritdoc/>
    protected override IDictionary<object, object> UserStateCore => _userState ??= [];

    /// <inheritdoc/>
    protected override AuthContext AuthContextCore => _nobody;

    /// <inheritdoc/>
    protected override CancellationToken CancellationTokenCore
    {
        get
        {
            if (_over is null)
            {
                Interlocked.CompareExchange(ref _over, new CancellationTokenSource(), null);
                if (_isAborted)
                {
                    _over.Cancel();                            // the call may have been aborted before there was anything to cancel
                }
            }

            return _over.Token;
        }
    }

    /// <summary>Formats a client's address as <see cref="ServerCallContext.Peer"/>.</summary>
    public static string PeerOf(EndPoint? remote) => remote switch
    {
        IPEndPoint { AddressFamily: AddressFamily.InterNetworkV6 } address => $"ipv6:{address}",
        IPEndPoint address => $"ipv4:{address}",
        { } other => $"unix:{other}",
        null => "unknown",
    };

    /// <summary>Returns a header of the request without copying the others; null when it is missing.</summary>
    /// <param name="name">In lower case.</param>
    public string? Header(string name) => Transport.Header(name);

    /// <inheritdoc cref="ICallTransport.TryDisposeAfterResponse"/>
    public bool TryDisposeAfterResponse(IDisposable held) => Transport.TryDisposeAfterResponse(held);

    /// <summary>Handles request data.</summary>
    /// <param name="data">Frames or parts of them; valid only during this call.</param>
    /// <param name="isLast">Whether this is the end of the request stream.</param>
    public abstract void Receive(in ReadOnlySequence<byte> data, bool isLast);

    /// <summary>Ends the request stream with an error, because the rest cannot be read.</summary>
    public abstract void Break(RpcException refusal);

    /// <summary>Cancels the call, as the client has disconnected or cancelled.</summary>
    public virtual void Abort()
    {
        MarkAborted();
        _over?.Cancel();
    }

    /// <summary>Marks the call as aborted, with a full fence: either the caller then sees the token's source, or its creator sees the mark.</summary>
    protected void MarkAborted() => Interlocked.Exchange(ref _isAborted, true);

    /// <summary>Called when the service has returned.</summary>
    protected virtual void OnEnded()
    {
    }

    /// <inheritdoc/>
    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders)
    {
        Transport.SendHeaders(responseHeaders);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException("Calls to other servers are not made on behalf of a client.");

    /// <summary>Runs a streaming service, and ends the call when it returns.</summary>
    protected void RunToEnd(Func<Task> service)
    {
        Task running;
        try
        {
            running = service();
        }
        catch (Exception failure)
        {
            Fail(failure);
            return;
        }

        if (running.IsCompleted)
        {
            End(running);
            return;
        }

        running.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(() => End(running));
    }

    /// <summary>Sends the response of a unary call.</summary>
    protected void Answer(DataWriter message)
    {
        if (!Interlocked.Exchange(ref _isAnswered, true))
        {
            Transport.SendOnlyMessage(message, _trailers);
        }

        Finish(StatusCode.OK);
    }

    /// <summary>Ends the call with a status, unless a status was already sent.</summary>
    protected void End(Status status)
    {
        if (status.Detail == _method.Behind.Detail)
        {
            Features.Get<ClientMemory>()?.ReportRefusal();
        }

        if (!Interlocked.Exchange(ref _isAnswered, true))
        {
            Transport.SendStatus(status, _trailers);
        }

        Finish(status.StatusCode, status.Detail);
    }

    /// <summary>Ends the call with the status of an exception.</summary>
    protected void Fail(Exception failure)
    {
        switch (failure)
        {
            case RpcException refusal:
                End(refusal.Status);
                break;
            case var _ when _method.Observer.StatusOf(failure) is { } expected:
                End(expected);
                break;
            case OperationCanceledException when Transport.IsClosed:
                Finish(StatusCode.Cancelled);                  // an evicted client resumes a watch after a lost connection, but not after a status
                break;
            case OperationCanceledException when _isAborted:
                End(new Status(StatusCode.Cancelled, "context canceled"));
                break;
            default:
                if (!_isAborted)
                {
                    _method.Observer.Failed(failure);
                }

                End(new Status(StatusCode.Unknown, HandlerText, failure));
                break;
        }
    }

    private void End(Task service)
    {
        if (service.IsCompletedSuccessfully)
        {
            End(StatusCore);
        }
        else
        {
            Fail(service.Exception?.InnerException ?? new OperationCanceledException());
        }
    }

    private void Finish(StatusCode code, string? text = null)
    {
        _timer?.Dispose();
        OnEnded();
        _method.Observer.Ended(new CallEnd(_isAborted ? StatusCode.Cancelled : code, _started, Requested, _trace, Transport) { Text = text });
        Transport.Release();
    }
}
