using Kv.Actors.Model;

namespace Kv.Gateway.Concurrency;

/// <summary>Follows the leader of an election for an observer: decides which changes to report, and when the leader is gone.</summary>
/// <param name="key">The leader's key; null if there is no leader, in which case the next candidate becomes the leader.</param>
internal sealed class ObservedLeader(byte[]? key)
{
    private byte[]? _key = key;

    /// <summary>Whether the leader's key was deleted, so that the next leader must be looked up.</summary>
    public bool IsGone { get; private set; }

    /// <summary>Processes the next change; true if it is a proclamation of the leader.</summary>
    public bool IsProclamation(KeyVersion change)
    {
        if (IsGone)
        {
            return false;
        }

        if (change.IsTombstone)
        {
            IsGone = _key is not null && change.Key.AsSpan().SequenceEqual(_key);
            return false;
        }

        _key ??= change.Key;
        return change.Key.AsSpan().SequenceEqual(_key);
    }
}
