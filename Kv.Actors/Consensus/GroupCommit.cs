using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>Delays a write to a slow disk briefly, if the clients of the last write are about to send their next entries.</summary>
/// <remarks>
/// Most clients wait for an answer before they write again. Without a delay they split into two groups, and each group waits for the other's sync:
/// <code>
///  no delay   │ a b │ c d │ a b │ c d │        an entry takes two syncs
///  delay      │ a b c d │  │ a b c d │         an entry takes one sync and a round trip
/// </code>
/// After a write of n entries, n new ones are expected within three quarters of the write's time. The next write waits for them only if they have mostly
/// arrived in time lately. So a single client never waits, and clients that are far away or do not wait for answers rarely do.
/// </remarks>
internal sealed class GroupCommit
{
    private const int MaxScore = 7, ScoreToWait = 3, MissPenalty = 3;
    private static readonly TimeSpan _slowWrite = TimeSpan.FromMilliseconds(2);    // timers have a resolution of a millisecond
    private static readonly TimeSpan _longestWait = TimeSpan.FromMilliseconds(20);  // one stalled sync must not delay the next write too
    private MonotonicTime _deadline;
    private ulong _expectedIndex;
    private int _score;                                        // rises by one whenever the expected entries arrive in time

    /// <summary>Whether entries are still expected. If not, <see cref="Wait"/> returns zero.</summary>
    public bool IsExpecting { get; private set; }

    /// <summary>Records the end of a write.</summary>
    /// <param name="duration">The time that the write took.</param>
    /// <param name="awaited">The number of its entries that were not committed yet. The clients of the others have been answered already.</param>
    /// <param name="lastIndex">The last entry in the log, written or not.</param>
    public void Written(MonotonicTime now, TimeSpan duration, ulong awaited, ulong lastIndex)
    {
        if (IsExpecting)
        {
            EndExpecting(arrivedInTime: false);
        }

        (_deadline, _expectedIndex) = (now.Plus(duration * 0.75 < _longestWait ? duration * 0.75 : _longestWait), lastIndex + awaited);
        IsExpecting = duration >= _slowWrite && awaited > 0;
    }

    /// <summary>Returns how long the next write should wait at most. Call it whenever the log has grown, also during a write.</summary>
    public TimeSpan Wait(MonotonicTime now, ulong lastIndex)
    {
        if (IsExpecting && (now >= _deadline || lastIndex >= _expectedIndex))
        {
            EndExpecting(arrivedInTime: now < _deadline);
        }

        return IsExpecting && _score >= ScoreToWait ? _deadline.Since(now) : TimeSpan.Zero;
    }

    private void EndExpecting(bool arrivedInTime) => (IsExpecting, _score) = (false, Math.Clamp(_score + (arrivedInTime ? 1 : -MissPenalty), 0, MaxScore));
}
