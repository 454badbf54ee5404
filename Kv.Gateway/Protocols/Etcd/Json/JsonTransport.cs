using System.IO.Pipelines;
using Grpc.Core;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.Json;

/// <summary>Connects a gRPC call to its JSON API request, and buffers the call's messages until they are converted.</summary>
/// <param name="memory">Accounts for a unary response, which is buffered whole. A large response is refused while memory is short.</param>
internal sealed class JsonTransport(HttpContext http, IHeaderDictionary headers, ClientMemory memory)
    : HttpCallClient(http, headers), ICallTransport, IDisposable
{
    private readonly HttpContext _http = http;
    private readonly IHeaderDictionary _headers = headers;
    private readonly Pipe _answer = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isOver;
    private long _held;                                        // bytes of the response currently accounted for

    /// <summary>The service's messages with their prefixes. They end when the service has returned.</summary>
    public PipeReader Answer => _answer.Reader;

    /// <summary>Ends when the service has returned.</summary>
    public Task Ended => _ended.Task;

    /// <summary>The call's final status. Only the deadline timer can set it after the service has returned.</summary>
    public Status Status { get; private set; } = new(StatusCode.DeadlineExceeded, JsonCall.TooLate);

    /// <inheritdoc/>
    public bool IsBehind => memory.IsBehind;

    /// <inheritdoc/>
    public Metadata Metadata()
    {
        var metadata = new Metadata();
        foreach (var (name, values) in _headers)
        {
            foreach (var value in values)
            {
                GrpcHeaders.AddTo(metadata, name, value ?? "");
            }
        }

        return metadata;
    }

    /// <inheritdoc/>
    public void Hold(long bytes) => memory.HoldRequest(bytes);

    /// <inheritdoc/>
    public void Consume(int bytes)
    {
        // No flow control is needed: the next object is read only after the call has taken the previous object.
    }

    /// <inheritdoc/>
    public void SendHeaders(Metadata headers)
    {
        // JSON responses have fixed headers, so the service's headers are dropped.
    }

    /// <inheritdoc/>
    public Task SendMessage(DataWriter message, bool isFollowed)
    {
        if (_isOver || _http.RequestAborted.IsCancellationRequested)
        {
            return Task.FromCanceled(new CancellationToken(canceled: true));
        }

        message.CopyTo(_answer.Writer);
        return isFollowed ? Task.CompletedTask : _answer.Writer.FlushAsync(_http.RequestAborted).AsTask();
    }

    /// <inheritdoc/>
    public bool SendOnlyMessage(DataWriter message, Metadata? trailers)
    {
        if (!memory.HasRoomFor(message.Length))
        {
            return false;
        }

        memory.Hold(_held = message.Length);
        _ = SendMessage(message, isFollowed: false);
        SendStatus(Status.DefaultSuccess, trailers);
        return true;
    }

    /// <inheritdoc/>
    public void SendStatus(Status status, Metadata? trailers)
    {
        _isOver = true;
        Status = new Status(status.StatusCode, status.StatusCode == StatusCode.DeadlineExceeded ? JsonCall.TooLate : GrpcText.Shorten(status.Detail ?? ""));
    }

    /// <inheritdoc/>
    public void SendTimeout(Status status) => SendStatus(status, null);

    /// <inheritdoc/>
    public void Release()
    {
        _ended.TrySetResult();
        _answer.Writer.Complete();
    }

    /// <summary>Stops reading messages, so the service need not write any more.</summary>
    public void Close()
    {
        _isOver = true;
        _answer.Reader.Complete();
    }

    /// <inheritdoc/>
    public void Dispose() => memory.Hold(-_held);
}
