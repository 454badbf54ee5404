namespace Kv.Gateway.Http2;

/// <summary>A large request's place in the <see cref="UploadQueue"/>, and then its memory. Dispose it when the request has ended.</summary>
internal sealed class Upload(UploadQueue queue, ClientMemory client, long bytes) : IDisposable
{
    /// <summary>The bytes of a request that can arrive before its client is stopped. Only larger requests wait.</summary>
    public const int FirstBytes = Http2ConnectionLimits.DefaultWindow;

    private readonly TaskCompletionSource _admitted = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ClientMemory Client => client;

    public long Bytes => bytes;

    /// <summary>Completes when the rest of the request may be received, or when this is disposed.</summary>
    public Task Admitted => _admitted.Task;

    /// <summary>The node in one of the queue's lists; null after the end.</summary>
    public LinkedListNode<Upload>? Node { get; set; }

    public void Resume() => _admitted.TrySetResult();

    /// <inheritdoc/>
    public void Dispose() => queue.Remove(this);
}
