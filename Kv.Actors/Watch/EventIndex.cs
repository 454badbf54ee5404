using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Watch;

/// <summary>Events of one revision in the order of their keys. Immutable.</summary>
internal sealed class EventIndex
{
    private readonly byte[][] _keys;
    private readonly int[] _events;

    /// <summary>Indexes all events. O(n) when they come in the order of their keys, as those of one request do.</summary>
    public EventIndex(KeyVersion[] events)
    {
        _keys = LargeArrays.Of<byte[]>(events.Length);
        _events = LargeArrays.Of<int>(events.Length);
        IsInOrder = true;
        for (var i = 0; i < events.Length; i++)
        {
            (_keys[i], _events[i]) = (events[i].Key, i);
            IsInOrder &= i == 0 || KeyComparer.Compare(_keys[i - 1], _keys[i]) <= 0;
        }

        if (!IsInOrder)
        {
            Array.Sort(_keys, _events, KeyComparer.Instance);
        }
    }

    private EventIndex(byte[][] keys, int[] events, bool isInOrder) => (_keys, _events, IsInOrder) = (keys, events, isInOrder);

    /// <summary>Whether the events themselves are in the order of their keys.</summary>
    public bool IsInOrder { get; }

    /// <summary>The keys, ascending.</summary>
    public ReadOnlySpan<byte[]> Keys => _keys;

    /// <summary>Indexes only the deletes, or only the puts.</summary>
    public EventIndex Only(KeyVersion[] events, bool deletes)
    {
        int[] places = [.. Enumerable.Range(0, _events.Length).Where(place => events[_events[place]].IsTombstone == deletes)];
        return new EventIndex([.. places.Select(place => _keys[place])], [.. places.Select(place => _events[place])], IsInOrder);
    }

    /// <summary>Indexes of the events in a range, in the order of their keys. O(log n).</summary>
    public ReadOnlySpan<int> In(KeyRange range)
    {
        var from = KeyComparer.LowerBound(_keys, range.Key);
        var end = from;
        if (range.IsSingle)
        {
            while (end < _keys.Length && KeyComparer.Instance.Equals(_keys[end], range.Key))
            {
                end++;
            }
        }
        else
        {
            end = range.IsFromKey ? _keys.Length : KeyComparer.LowerBound(_keys, range.End);
        }

        return _events.AsSpan(from..end);
    }
}
