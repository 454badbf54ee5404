namespace Kv.Actors.Adapters.Shared;

/// <summary>A bounded queue between a <see cref="ChangeFeed"/> and an actor. Thread-safe.</summary>
/// <remarks>
/// Repeated changes of a key take one slot. When the queue overflows, it drops all keys and asks for a full scan, so no change is lost.
/// <code>
///  capacity 2   keys   wakes the consumer
///  Add(a)       a      yes
///  Add(a)       a
///  Add(b)       a b
///  Add(c)       all
///  Take()              returns null; the next Add wakes the consumer again
/// </code>
/// </remarks>
/// <param name="capacity">The maximum number of keys.</param>
/// <param name="wake">Called at most once between two calls of <see cref="Take"/>, which bounds the consumer's mailbox too.</param>
internal sealed class ChangedKeys(int capacity, Action wake)
{
    private static readonly Comparer<byte[]> _byBytes = Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right));

    private readonly Lock _gate = new();
    private readonly SortedSet<byte[]> _keys = new(_byBytes);
    private bool _needsScan;

    /// <summary>Records that a key has changed; null stands for all keys.</summary>
    public void Add(byte[]? key)
    {
        bool wasEmpty;
        lock (_gate)
        {
            if (_needsScan)
            {
                return;
            }

            wasEmpty = _keys.Count == 0;
            if (key is null || (_keys.Add(key) && _keys.Count > capacity))
            {
                _keys.Clear();
                _needsScan = true;
            }
        }

        if (wasEmpty)
        {
            wake();
        }
    }

    /// <summary>Empties the queue. Read the state after this call, so that it contains the changes.</summary>
    /// <returns>The changed keys in ascending order, or null if the consumer must scan all keys.</returns>
    public byte[][]? Take()
    {
        lock (_gate)
        {
            byte[][]? keys = _needsScan ? null : [.. _keys];
            _keys.Clear();
            _needsScan = false;
            return keys;
        }
    }
}
