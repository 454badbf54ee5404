namespace Kv.Client.Hosting;

/// <summary>Exponential back-off between runs that end too soon. It starts at 1 s and doubles, and is reset when a run lasts more than a minute.</summary>
/// <param name="longest">The maximum delay.</param>
internal sealed class GrowingPause(TimeSpan longest)
{
    private static readonly TimeSpan _shortest = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _lasting = TimeSpan.FromMinutes(1);
    private TimeSpan _next = _shortest;

    /// <summary>Whether the next delay is the first since a reset.</summary>
    public bool IsFresh => _next == _shortest;

    /// <summary>Returns the delay after a run, and advances the back-off.</summary>
    public TimeSpan After(TimeSpan run)
    {
        var pause = run > _lasting ? _shortest : _next;
        _next = pause * 2 < longest ? pause * 2 : longest;
        return pause;
    }

    /// <summary>Resets the back-off after a success.</summary>
    public void Reset() => _next = _shortest;
}
