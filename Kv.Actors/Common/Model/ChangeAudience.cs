namespace Kv.Actors.Model;

/// <summary>Counts this member's subscribers to changes: watch streams and extensions. Thread-safe.</summary>
/// <remarks>Without subscribers, a follower may learn of commits a little later, which saves the leader one message per write.</remarks>
internal sealed class ChangeAudience
{
    private int _count;
    private volatile Action? _arrived;

    /// <summary>Whether there are no subscribers.</summary>
    public bool IsEmpty => Volatile.Read(ref _count) == 0;

    /// <summary>Sets the callback that runs, on any thread, when the first subscriber joins.</summary>
    public void OnFirst(Action arrived) => _arrived = arrived;

    /// <summary>Adds a subscriber.</summary>
    public void Join()
    {
        if (Interlocked.Increment(ref _count) == 1)
        {
            _arrived?.Invoke();
        }
    }

    /// <summary>Removes a subscriber.</summary>
    public void Leave() => Interlocked.Decrement(ref _count);
}
