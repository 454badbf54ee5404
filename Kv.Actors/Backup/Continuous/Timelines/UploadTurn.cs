using Kv.Actors.Membership;
using Kv.Actors.Model;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Decides whether this member uploads the pending entries. Not thread-safe.</summary>
/// <remarks>
/// The member that uploaded the newest object continues. If the timeline stops growing, the others take over one after another, in the order of their ids.
/// Raft's leader plays no part, so an election interrupts nothing, and a member that cannot reach the bucket is replaced like one that is down. Two members
/// that upload at the same time only duplicate entries, and the names of their objects decide which one continues.
/// </remarks>
/// <param name="interval">The time between two uploads.</param>
internal sealed class UploadTurn(NodeId self, TimeSpan interval)
{
    private const int MaxPatience = 64;

    /// <summary>The intervals without a new object after which the first member takes over.</summary>
    private const double TakeoverIntervals = 1.5;

    private (string Tail, MonotonicTime Since)? _stalled;
    private bool _hasUploaded;
    private int _patience = 1;

    /// <summary>Returns the members whose turn comes before this one's. Replicas come last, because they may be far behind or away for long.</summary>
    public static IEnumerable<ClusterMember> Before(NodeId self, MemberSet members)
    {
        var place = (members.IsReplica(self), self.Value);
        return members.All.Where(member => (member.IsReplica, member.Id.Value).CompareTo(place) < 0);
    }

    /// <summary>Decides after an update of the tip at which entries were pending.</summary>
    /// <param name="tail">The newest log object; null without any.</param>
    /// <param name="canContinue">Whether this member has the next entry. If not, it waits for all others, because its upload would leave a gap.</param>
    public bool IsMine(LogObject? tail, MemberSet members, bool canContinue, MonotonicTime now)
    {
        var isUploader = tail?.Member == self;
        if (_hasUploaded && !isUploader)
        {
            _patience = Math.Min(2 * _patience, MaxPatience);  // the other member was only slow, and duplicates would slow it further
        }

        _stalled = _stalled is { } stalled && stalled.Tail == (tail?.Name ?? "") ? stalled : (tail?.Name ?? "", now);
        var rank = Before(self, members).Count(member => member.Id != tail?.Member);
        double intervals;
        if (members.Count == 1 || (isUploader && canContinue))
        {
            intervals = 0;
        }
        else if (!canContinue)
        {
            intervals = rank + members.Count + TakeoverIntervals;
        }
        else
        {
            intervals = tail is null ? rank : (rank + TakeoverIntervals) * _patience;
        }

        _hasUploaded = now.Since(_stalled.Value.Since) >= interval * intervals;
        return _hasUploaded;
    }

    /// <summary>Whether entries have been waiting behind an object for so long that a member may take over.</summary>
    public bool HasStalled(LogObject? tail, MonotonicTime now) =>
        _stalled is { } stalled && stalled.Tail == tail?.Name && now.Since(stalled.Since) >= interval * TakeoverIntervals;

    /// <summary>Records that a request has failed. The uploader may have had the same failure, so the wait for it starts again.</summary>
    public void Failed() => (_stalled, _hasUploaded) = (null, false);

    /// <summary>Records that the timeline is up to date with the entries of the previous interval.</summary>
    public void CaughtUp() => _patience = 1;

    /// <summary>Records that no entries are pending.</summary>
    public void Idle() => (_stalled, _hasUploaded, _patience) = (null, false, 1);
}
