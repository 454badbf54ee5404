using System.IO.Pipelines;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.Json;

/// <summary>Connects a gRPC call to its JSON API request, and buffers the call's messages until they are converted.</summary>
/// <param name="memory">Accounts for the messages, which are buffered whole. A large one is refused while memory is short.</param>
internal sealed class JsonTransport(HttpContext http, IHeaderDictionary headers, ClientMemory memory)
    : HttpCallClient(http, headers), ICallTransport, IDisposable
{
    private static readonly PipeOptions _pipeOptions = new(new PooledArraysMemoryPool());

    private readonly HttpContext _http = http;
    private readonly IHeaderDictionary _headers = headers;
    private readonly Pipe _answer = new(_pipeOptions);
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
        if (message.Length > MemoryBudget.OfProcess.JsonMessageBytes || (!memory.HasRoomFor(message.Length) && memory.IsVeryShort))
        {
            var text = $"kvactors: the member has no memory for a JSON message of {message.Length} bytes: watch with fragment, or use gRPC";
            return Task.FromException(new RpcException(new Status(StatusCode.ResourceExhausted, text)));
        }

        return Write(message, isFollowed);
    }

    /// <inheritdoc/>
    public bool SendOnlyMessage(DataWriter message, Metadata? trailers)
    {
        if (message.Length > MemoryBudget.OfProcess.JsonResponseBytes || !memory.HasRoomFor(message.Length))
        {
            return false;
        }

        _ = Write(message, isFollowed: false);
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

    /// <summary>Releases the memory of messages that were converted and sent.</summary>
    public void Sent(long bytes) => Count(-bytes);

    /// <inheritdoc/>
    public void Dispose() => Count(-Volatile.Read(ref _held));

    private void Count(long bytes)
    {
        Interlocked.Add(ref _held, bytes);
        memory.Hold(bytes);
    }

    private Task Write(DataWriter message, bool isFollowed)
    {
        if (_isOver || _http.RequestAborted.IsCancellationRequested)
        {
            return Task.FromCanceled(new CancellationToken(canceled: true));
        }

        Count(message.Length);
        message.CopyTo(_answer.Writer);
        return isFollowed ? Task.CompletedTask : _answer.Writer.FlushAsync(_http.RequestAborted).AsTask();
    }
}
