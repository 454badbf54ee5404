namespace Kv.Gateway.Common;

/// <summary>Counts the kinds of events that keep happening. A kind is forgotten after half a minute without one. Thread-safe.</summary>
/// <typeparam name="T">The details that are kept of a kind's last event.</typeparam>
internal sealed class RepeatedEvents<T>(TimeProvider clock)
{
    private const int MaxKinds = 32, LeastCount = 3;

    /// <summary>A burst, as at a client's start, is over before anybody could act on it.</summary>
    private static readonly TimeSpan _leastDuration = TimeSpan.FromSeconds(5), _pause = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (long Count, long First, long Last, T Details)> _kinds = [];

    public void Add(string kind, T details)
    {
        var now = clock.GetTimestamp();
        lock (_gate)
        {
            if (_kinds.TryGetValue(kind, out var known) && !IsOver(known.Last, now))
            {
                _kinds[kind] = (known.Count + 1, known.First, now, details);
                return;
            }

            if (_kinds.Count >= MaxKinds)
            {
                _kinds.Remove(_kinds.MinBy(static other => other.Value.Last).Key);
            }

            _kinds[kind] = (1, now, now, details);
        }
    }

    /// <summary>Returns the kinds that have lasted, the most frequent first.</summary>
    public List<(string Kind, long Count, TimeSpan Duration, T Details)> List()
    {
        var now = clock.GetTimestamp();
        lock (_gate)
        {
            var lasting = from kind in _kinds
                          let duration = clock.GetElapsedTime(kind.Value.First, kind.Value.Last)
                          where kind.Value.Count >= LeastCount && duration >= _leastDuration && !IsOver(kind.Value.Last, now)
                          orderby kind.Value.Count descending
                          select (kind.Key, kind.Value.Count, duration, kind.Value.Details);
            return [.. lasting];
        }
    }

    private bool IsOver(long last, long now) => clock.GetElapsedTime(last, now) > _pause;
}
