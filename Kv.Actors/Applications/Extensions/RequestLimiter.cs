namespace Kv.Actors.Extensions;

/// <summary>Limits the requests that an extension has in flight, and counts them. Thread-safe.</summary>
internal sealed class RequestLimiter(int limit)
{
    private int _inFlight;
    private long _accepted;
    private long _refused;
    private long _nextWarning = 1;

    /// <summary>Maximum number of requests in flight.</summary>
    public int Limit => limit;

    /// <summary>Number of requests accepted since the start.</summary>
    public long Accepted => Interlocked.Read(ref _accepted);

    /// <summary>Begins a request; false when the limit is reached.</summary>
    public bool TryBegin()
    {
        if (Interlocked.Increment(ref _inFlight) > limit)
        {
            Interlocked.Decrement(ref _inFlight);
            Interlocked.Increment(ref _refused);
            return false;
        }

        Interlocked.Increment(ref _accepted);
        return true;
    }

    /// <summary>Ends a request that was begun.</summary>
    public void End() => Interlocked.Decrement(ref _inFlight);

    /// <summary>
    /// Returns the number of refused requests if a warning is due: at the first refusal, and each time the number has doubled. Called by one thread only.
    /// </summary>
    public long? TakeWarning()
    {
        var refused = Interlocked.Read(ref _refused);
        if (refused < _nextWarning)
        {
            return null;
        }

        _nextWarning = 2 * refused;
        return refused;
    }
}
