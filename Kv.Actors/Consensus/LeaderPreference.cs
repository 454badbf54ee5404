using Kv.Actors.Model;
using Kv.Actors.Protos.Raft;
using static System.FormattableString;

namespace Kv.Actors.Replication;

/// <summary>Decides when a leader hands over to a voter with a higher <c>kv.cluster.leader-priority</c>. Thread-safe.</summary>
/// <remarks>
/// Such a voter sends its candidacy to all voters every second, so that each later leader knows its history. It gets leadership once it has been healthy for
/// a time that grows with its failures: restarts, silences, failed transfers, and lost leadership.
/// <code>
///  failures in the last hour     0      1      2       more
///  healthy for                   10 s   30 s   2 min   10 min
/// </code></remarks>
internal sealed class LeaderPreference
{
    /// <summary>The time for which leadership stays where an operator has moved it.</summary>
    public static readonly TimeSpan OperatorHold = TimeSpan.FromMinutes(10);

    private const int SlowDiskFactor = 2;

    private static readonly TimeSpan[] _waits = [TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(30), TimeSpan.FromMinutes(2), TimeSpan.FromMinutes(10)];
    private static readonly TimeSpan _silence = TimeSpan.FromSeconds(5), _memory = TimeSpan.FromHours(1), _slowDiskMargin = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, Candidate> _candidates = [];
    private (ulong Term, MonotonicTime Until) _hold;

    /// <summary>Records a voter's candidacy.</summary>
    /// <param name="own">This member's figures.</param>
    /// <param name="leader">The leader that this member knows.</param>
    /// <param name="commitIndex">This member's commit index, which the voter must have applied by its next candidacy.</param>
    public void Add(LeaderCandidacy candidacy, LeaderCandidacy own, ulong leader, ulong commitIndex, MonotonicTime now)
    {
        lock (_gate)
        {
            if (!_candidates.TryGetValue(candidacy.Member, out var candidate))
            {
                _candidates[candidacy.Member] = candidate = new Candidate(candidacy, now);
            }

            var leaderPriority = own.IsLeader ? own.Priority : _candidates.GetValueOrDefault(leader)?.Last.Priority ?? 0;
            var hasLostLeadership = candidate.Last.IsLeader && !candidacy.IsLeader && leaderPriority < candidacy.Priority;
            if (candidacy.Incarnation != candidate.Last.Incarnation || now.Since(candidate.HeardAt) > _silence || hasLostLeadership)
            {
                candidate.Fail(now);
            }

            candidate.Problem = FindProblem(candidacy, own, candidate.DueIndex);
            if (candidate.Problem is not null || candidacy.IsLeader)
            {
                candidate.HealthySince = now;
            }

            (candidate.Last, candidate.HeardAt, candidate.DueIndex) = (candidacy, now, commitIndex);
        }
    }

    /// <summary>Decides on the leader whether to hand over to a voter whose candidacy was just added.</summary>
    /// <param name="leaderSince">When this member became the leader.</param>
    /// <returns>Null to hand over; otherwise the reason not to, which is empty if it is of no interest to an operator.</returns>
    public string? WhyNot(ulong member, int ownPriority, ulong term, MonotonicTime leaderSince, MonotonicTime now)
    {
        lock (_gate)
        {
            var candidate = _candidates[member];
            if (candidate.Last.Priority <= ownPriority)
            {
                return "";
            }

            if (_hold.Term == term && now < _hold.Until)
            {
                return Invariant($"an operator has moved leadership, which lasts for {OperatorHold.TotalMinutes} minutes");
            }

            if (candidate.Problem is not null || !candidate.IsReady(now))
            {
                return candidate.Problem ?? Invariant($"it must first be healthy for {candidate.Wait(now).TotalSeconds} s");
            }

            // A better voter that is about to be ready saves a second transfer.
            var hasBetter = Healthy(now).Any(other => other.Last.Priority > candidate.Last.Priority && other.IsReady(now.Plus(_waits[0])));
            return hasBetter || now.Since(leaderSince) < _waits[0] ? "" : null;
        }
    }

    /// <summary>Returns the ready voter with the highest priority, for a leader that stops; null if there is none.</summary>
    public NodeId? FindBest(MonotonicTime now)
    {
        lock (_gate)
        {
            var best = Healthy(now).Where(candidate => candidate.IsReady(now)).MaxBy(static candidate => candidate.Last.Priority);
            return best is null ? null : new NodeId(best.Last.Member);
        }
    }

    /// <summary>Records that a transfer to a candidate has timed out.</summary>
    public void TransferFailed(ulong member, MonotonicTime now)
    {
        lock (_gate)
        {
            _candidates[member].Fail(now);
        }
    }

    /// <summary>Records that an operator has made this member the leader of a term.</summary>
    public void Hold(ulong term, MonotonicTime now)
    {
        lock (_gate)
        {
            _hold = (term, now.Plus(OperatorHold));
        }
    }

    /// <summary>The limit for the disk is below that of <see cref="SlowLeaderDetector"/>, so that the two do not pass leadership back and forth.</summary>
    private static string? FindProblem(LeaderCandidacy candidacy, LeaderCandidacy own, ulong dueIndex)
    {
        var slowFrom = Math.Max(SlowDiskFactor * own.WriteMicroseconds, own.WriteMicroseconds + (long)_slowDiskMargin.TotalMicroseconds);
        return candidacy switch
        {
            _ when candidacy.WriteMicroseconds >= slowFrom => "its disk is much slower than the leader's",
            _ when candidacy.AppliedIndex < dueIndex => "it is more than a second behind the leader",
            _ when candidacy.ConnectedVoters < own.ConnectedVoters => "it is connected to fewer voters than the leader",
            _ => null,
        };
    }

    private IEnumerable<Candidate> Healthy(MonotonicTime now) =>
        _candidates.Values.Where(candidate => candidate.Problem is null && now.Since(candidate.HeardAt) <= _silence);

    private sealed class Candidate(LeaderCandidacy first, MonotonicTime firstHeard)
    {
        private readonly List<MonotonicTime> _failures = [];

        public LeaderCandidacy Last { get; set; } = first;

        public MonotonicTime HeardAt { get; set; } = firstHeard;

        public MonotonicTime HealthySince { get; set; } = firstHeard;

        public ulong DueIndex { get; set; }

        public string? Problem { get; set; }

        public void Fail(MonotonicTime now)
        {
            HealthySince = now;
            _failures.Add(now);
            if (_failures.Count == _waits.Length)
            {
                _failures.RemoveAt(0);
            }
        }

        public TimeSpan Wait(MonotonicTime now) => _waits[_failures.Count(failure => now.Since(failure) < _memory)];

        public bool IsReady(MonotonicTime now) => now.Since(HealthySince) >= Wait(now);
    }
}
