using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>Measures this member's log writes, and decides when a leader with a slow disk transfers leadership or steps down.</summary>
/// <remarks>
/// A disk's time is that of its fastest write in the last second with writes, so a busy processor or a single slow sync does not count. Followers report their
/// time with each heartbeat reply. The leader's disk is slow if it takes four times as long, and 10 ms longer, than the disks of a majority of the voters.
/// </remarks>
/// <param name="timeout">For how many seconds with writes the disk must be slow; zero for no transfers.</param>
internal sealed class SlowLeaderDetector(TimeSpan timeout)
{
    private const ulong Factor = 4, MarginMicroseconds = 10_000;
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(1);

    /// <summary>The pause after a transfer. It keeps leadership from circling where a disk is slow only while its member leads.</summary>
    private static readonly TimeSpan _backoff = TimeSpan.FromMinutes(10);

    /// <summary>The time for which a measurement counts as recent.</summary>
    private static readonly TimeSpan _recent = TimeSpan.FromSeconds(5);

    private TimeSpan? _fastest;
    private MonotonicTime _periodEnd;
    private MonotonicTime _quietUntil;
    private TimeSpan _slowFor;

    /// <summary>Returns whether a leader whose current write has taken an election timeout or longer steps down.</summary>
    /// <remarks>
    /// It does so only if the voters that respond and are much faster are a majority. A member that reports no time counts as fast. If all disks are slow,
    /// the next leader would be as slow, and its election would cost several more writes.
    /// </remarks>
    public static bool ShouldStepDown(RaftCore core, TimeSpan stalledFor) =>
        FasterMajority(core, (ulong)stalledFor.TotalMicroseconds, static peer => peer.RecentActive) is not null;

    /// <summary>Records the duration of a write.</summary>
    public void Written(TimeSpan duration) => _fastest = _fastest < duration ? _fastest : duration;

    /// <summary>Returns the disk's time; zero without a recent write, so that one slow write does not mark an idle member for good.</summary>
    public TimeSpan RecentWriteTime(MonotonicTime now, RaftCore core) =>
        now < _periodEnd.Plus(_recent) ? TimeSpan.FromMicroseconds(core.WriteMicroseconds) : TimeSpan.Zero;

    /// <summary>Updates the core's <see cref="RaftCore.WriteMicroseconds"/> once a second.</summary>
    /// <returns>The follower to transfer leadership to now; null for none.</returns>
    public Progress? Tick(MonotonicTime now, RaftCore core)
    {
        if (now < _periodEnd || _fastest is not { } fastest)
        {
            return null;
        }

        (_periodEnd, _fastest) = (now.Plus(_period), null);
        core.WriteMicroseconds = (ulong)Math.Max(1, fastest.TotalMicroseconds);
        if (timeout <= TimeSpan.Zero || core.Role != Role.Leader || FasterMajority(core, core.WriteMicroseconds, peer => IsFaster(peer, core)) is null)
        {
            _slowFor = TimeSpan.Zero;
            return null;
        }

        // A follower may lack an entry at this moment because a message is late. Such a second does not count, but says nothing against the earlier ones.
        var successor = FasterFollower(core);
        _slowFor += successor is null ? TimeSpan.Zero : _period;
        if (successor is null || _slowFor < timeout || now < _quietUntil)
        {
            return null;
        }

        (_slowFor, _quietUntil) = (TimeSpan.Zero, now.Plus(_backoff));
        return successor;
    }

    /// <summary>Returns the voter with the fastest disk, if a majority of the voters is much faster than the leader and has all its entries.</summary>
    private static Progress? FasterFollower(RaftCore core)
    {
        var faster = FasterMajority(
            core, core.WriteMicroseconds, peer => IsFaster(peer, core) && peer.State == ProgressState.Replicate && peer.Match >= core.Log.Stable);
        return faster?.MinBy(static peer => peer.WriteMicroseconds);
    }

    private static bool IsFaster(Progress peer, RaftCore core) =>
        peer.WriteMicroseconds > 0 && peer.WriteMicroseconds + MarginMicroseconds <= core.WriteMicroseconds;

    /// <summary>Returns the other voters that meet a condition and are much faster than the given time; null unless they are a majority.</summary>
    private static List<Progress>? FasterMajority(RaftCore core, ulong microseconds, Func<Progress, bool> condition)
    {
        var voters = core.ConfState.AllVoters;
        var others = voters.Where(id => id != core.Id).Select(core.ProgressOf).OfType<Progress>();
        var faster = others.Where(peer => peer.WriteMicroseconds <= microseconds / Factor && condition(peer)).ToList();
        return faster.Count > voters.Length / 2 ? faster : null;
    }
}
