namespace Kv.Gateway.Http2;

/// <summary>Lets large requests wait, before they are received, until there is memory for all of their bytes. Thread-safe.</summary>
/// <remarks>
/// Receiving all requests at once would fill the memory with halves, of which none can run. Uploads get a quarter of the limit, in the order of
/// their arrival. A further eighth is for connections that have none in progress, so that they do not wait behind another client's burst. The rest is
/// for responses, and for the first bytes of the requests that wait.
/// </remarks>
internal sealed class UploadQueue(ResponseMemory memory)
{
    /// <summary>The time without progress after which the admitted uploads are passed.</summary>
    public static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly LinkedList<Upload> _waiting = [];
    private readonly LinkedList<Upload> _admitted = [];
    private readonly LinkedList<Upload> _slow = [];            // admitted, but no longer part of _admittedBytes
    private long _admittedBytes;
    private long? _stuckSince;                                 // timestamp of the first check since an upload was admitted

    /// <summary>The number of uploads that wait.</summary>
    public int Waiting => _waiting.Count;

    /// <summary>Adds a request of a known size; null if it would have to wait, and there is no memory even for its first bytes.</summary>
    public Upload? TryAdd(ClientMemory client, long bytes)
    {
        lock (_gate)
        {
            if (!HasRoomFor(client) && !client.HasRoomFor(Upload.FirstBytes))
            {
                return null;
            }

            var upload = new Upload(this, client, bytes);
            upload.Node = _waiting.AddLast(upload);
            client.Hold(Upload.FirstBytes, HeldFor.Queued);
            AdmitWaiting();
            return upload;
        }
    }

    /// <summary>Releases an upload's memory, and admits those that have waited for it. Further calls do nothing.</summary>
    public void Remove(Upload upload)
    {
        lock (_gate)
        {
            if (upload.Node is not { } node)
            {
                return;
            }

            upload.Node = null;
            if (node.List == _waiting)
            {
                _waiting.Remove(node);
                upload.Client.Hold(-Upload.FirstBytes, HeldFor.Queued);
                upload.Resume();
                return;
            }

            _admittedBytes -= node.List == _admitted ? upload.Bytes : 0;
            node.List!.Remove(node);
            upload.Client.Hold(-upload.Bytes, HeldFor.Upload);
            AdmitWaiting();
        }
    }

    /// <summary>Lets the waiting uploads pass those of slow or silent clients, if memory is left. Call it about once a second.</summary>
    public void PassSlow(TimeProvider clock)
    {
        if (Waiting == 0)
        {
            return;
        }

        lock (_gate)
        {
            _stuckSince ??= clock.GetTimestamp();
            if (clock.GetElapsedTime(_stuckSince.Value) < SlowAfter || memory.IsFull)
            {
                return;
            }

            while (_admitted.First is { } node)
            {
                _admitted.Remove(node);
                _slow.AddLast(node);
            }

            _admittedBytes = 0;
            AdmitWaiting();
        }
    }

    /// <summary>One upload always has room, so that requests make progress whatever holds the memory.</summary>
    private bool HasRoomFor(ClientMemory client)
    {
        var eighths = client.BytesOf(HeldFor.Upload) > 0 ? 2 : 3;
        return _admitted.Count == 0 || (_admittedBytes < memory.Limit / 8 * eighths && !memory.IsFull);
    }

    private void AdmitWaiting()
    {
        var next = _waiting.First;
        while (next is { } node)
        {
            next = node.Next;
            if (HasRoomFor(node.Value.Client))
            {
                Admit(node);
            }
        }
    }

    private void Admit(LinkedListNode<Upload> node)
    {
        var upload = node.Value;
        _waiting.Remove(node);
        _admitted.AddLast(node);
        _admittedBytes += upload.Bytes;
        _stuckSince = null;
        upload.Client.Hold(-Upload.FirstBytes, HeldFor.Queued);
        upload.Client.Hold(upload.Bytes, HeldFor.Upload);
        upload.Resume();
    }
}
