using System.Threading.Channels;
using Grpc.Core;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.Json;

/// <summary>Connects a gRPC call to its JSON API request, and queues the call's messages until they are converted.</summary>
/// <param name="memory">Accounts for the queued messages. A long one is encoded only while it is converted.</param>
internal sealed class JsonTransport(HttpContext http, IHeaderDictionary headers, ClientMemory memory)
    : HttpCallClient(http, headers), ICallTransport
{
    /// <summary>The queued bytes above which the service waits for its message to be sent.</summary>
    private const int QueueBytes = 16 * 1024;

    private readonly HttpContext _http = http;
    private readonly IHeaderDictionary _headers = headers;
    private readonly Channel<Queued> _messages = Channel.CreateUnbounded<Queued>();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isOver;
    private long _queuedBytes;

    /// <summary>The oldest message, once <see cref="WaitForMessageAsync"/> has returned true.</summary>
    public LongMessage NextMessage => _messages.Reader.TryPeek(out var next) ? next.Message : throw new InvalidOperationException("No message is queued.");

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
    public void Hold(long bytes) => memory.Hold(bytes, HeldFor.Request);

    /// <inheritdoc/>
    public void HoldRunning(long bytes) => memory.Hold(bytes, HeldFor.Running);

    /// <inheritdoc/>
    public void Consume(int bytes)
    {
        // No flow control is needed: the next object is read only after the call has taken the previous object.
    }

    /// <inheritdoc/>
    public bool TryDisposeAfterResponse(IDisposable held)
    {
        _http.Response.RegisterForDispose(held);
        return true;
    }

    /// <inheritdoc/>
    public void SendHeaders(Metadata headers)
    {
        // JSON responses have fixed headers, so the service's headers are dropped.
    }

    /// <inheritdoc/>
    public Task SendMessage(DataWriter message, bool isFollowed)
    {
        var taken = LongMessage.Take(message);
        var mustWait = Interlocked.Add(ref _queuedBytes, taken.Length) > QueueBytes;
        var sent = mustWait ? new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously) : null;
        memory.Hold(taken.HeldBytes);
        if (_isOver || !_messages.Writer.TryWrite(new Queued(taken, sent)))
        {
            Release(taken);
            return Task.FromCanceled(new CancellationToken(canceled: true));
        }

        return sent?.Task ?? Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void SendOnlyMessage(DataWriter message, Metadata? trailers)
    {
        _ = SendMessage(message, isFollowed: false);
        SendStatus(Status.DefaultSuccess, trailers);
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
        _messages.Writer.TryComplete();
    }

    /// <summary>Waits for the service's next message; false when the service has returned and none is left.</summary>
    public ValueTask<bool> WaitForMessageAsync() => _messages.Reader.WaitToReadAsync(_http.RequestAborted);

    /// <summary>Removes the oldest message, and resumes the service if it waits for that.</summary>
    /// <param name="failure">Why a long message could not be encoded; null if it was sent.</param>
    public void RemoveMessage(Exception? failure = null)
    {
        if (!_messages.Reader.TryRead(out var queued))
        {
            throw new InvalidOperationException("No message is queued.");
        }

        Release(queued.Message);
        if (failure is null)
        {
            queued.Sent?.SetResult();
        }
        else
        {
            queued.Sent?.SetException(failure);
        }
    }

    /// <summary>Drops the queued messages, and cancels the service's writes.</summary>
    public void Close()
    {
        _messages.Writer.TryComplete();
        while (_messages.Reader.TryRead(out var queued))
        {
            Release(queued.Message);
            queued.Sent?.SetCanceled();
        }
    }

    private void Release(LongMessage message)
    {
        Interlocked.Add(ref _queuedBytes, -message.Length);
        memory.Hold(-message.HeldBytes);
    }

    /// <param name="Sent">Null if the service does not wait for the message.</param>
    private sealed record Queued(LongMessage Message, TaskCompletionSource? Sent);
}
