namespace Kv.Actors.Watch;

/// <summary>Responses of one stream that wait for the client, in the order it must see them, with a bound in responses and bytes.</summary>
/// <remarks>
/// This class does not enforce the bound: replies to requests are added even when it is full. Callers check <see cref="IsFull"/> before they add events.
/// </remarks>
internal sealed class WatchResponseQueue(WatchLimits limits)
{
    private const int ResponseOverheadBytes = 64;
    private const int LeastCapacity = 64;
    private static readonly WatchHeader _largestHeader = new(ulong.MaxValue, ulong.MaxValue, ulong.MaxValue);
    private readonly Queue<WatchResponse> _responses = new();

    /// <summary>Responses that wait.</summary>
    public int Count => _responses.Count;

    /// <summary>About how many bytes wait, shared values counted in full.</summary>
    public long Bytes { get; private set; }

    /// <summary>Events among the responses.</summary>
    public long Events { get; private set; }

    /// <summary>The response that comes next; null when nothing waits.</summary>
    public WatchResponse? First => _responses.TryPeek(out var first) ? first : null;

    /// <summary>Bytes that may be added; not above zero when it is full.</summary>
    public long FreeBytes => limits.QueueBytes - Bytes;

    /// <summary>Whether no events are to be added.</summary>
    /// <param name="watchers">The stream's number of watchers. Each may have a reply queued in addition to the events.</param>
    public bool IsFull(int watchers) => FreeBytes <= 0 || Count >= limits.QueueResponses + watchers;

    /// <summary>Adds a response as it is.</summary>
    public void Add(in WatchResponse response)
    {
        _responses.Enqueue(response);
        Events += response.Count;
        Bytes += Cost(response);
    }

    /// <summary>Adds a response in fragments, for clients with a message size limit.</summary>
    public void AddFragmented(in WatchResponse response)
    {
        var before = Count;
        Fragmenter.Split(response, limits.FragmentBytes, _largestHeader, _responses);
        Events += response.Count;
        Bytes += WatchWire.EventBytes(response) + ((Count - before) * ResponseOverheadBytes);
    }

    /// <summary>Takes queued responses, up to about <paramref name="maxBytes"/> and at least one; null if the queue is empty.</summary>
    /// <param name="maxBytes">Bytes, as <see cref="Bytes"/> counts them.</param>
    /// <param name="watchers">The stream's number of watchers. A queue that was long and is now empty releases the memory that they do not need.</param>
    public WatchResponseBatch? Take(long maxBytes, int watchers)
    {
        if (Count == 0)
        {
            return null;
        }

        if (Bytes <= maxBytes)
        {
            var all = _responses.ToArray();
            Clear();
            if (_responses.Capacity > LeastCapacity + (2 * watchers))
            {
                _responses.TrimExcess(4);
            }

            return new WatchResponseBatch(all);
        }

        var some = new List<WatchResponse>();
        var bytes = 0L;
        while (_responses.TryPeek(out var response) && (some.Count == 0 || bytes + Cost(response) <= maxBytes))
        {
            bytes += Cost(response);
            Events -= response.Count;
            some.Add(_responses.Dequeue());
        }

        Bytes -= bytes;
        return new WatchResponseBatch([.. some]);
    }

    /// <summary>
    /// Removes the queued events and progress notifications of some watchers; replies stay. O(queue length), regardless of the number of watchers.
    /// </summary>
    public void Drop(IReadOnlySet<long> watchIds)
    {
        var kept = _responses.Where(response =>
            response.Kind is not (WatchResponseKind.Events or WatchResponseKind.Progress) || !watchIds.Contains(response.WatchId)).ToList();
        Clear();
        foreach (var response in kept)
        {
            Add(response);
        }
    }

    private static long Cost(in WatchResponse response) => ResponseOverheadBytes + WatchWire.EventBytes(response);

    private void Clear()
    {
        _responses.Clear();
        (Bytes, Events) = (0, 0);
    }
}
