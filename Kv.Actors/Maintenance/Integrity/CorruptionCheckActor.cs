using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.Settings;
using Kv.Actors.State;

namespace Kv.Actors.Integrity;

/// <summary>Compares the members' data on the leader, and raises the CORRUPT alarm for a diverged member (<see cref="CorruptionChecker"/>).</summary>
/// <remarks>Three checks have their own intervals: the next slice of keys, all keys, and the hashes of compactions. One runs at a time.</remarks>
internal sealed class CorruptionCheckActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _slicePause = TimeSpan.FromSeconds(1);

    private readonly CorruptionChecks _checks;
    private readonly DataComparer _slices;
    private readonly MemberHashes _hashes;
    private readonly LinearizableReader _reads;
    private readonly Proposer _proposer;
    private readonly MemberState _member;
    private readonly NodeStatus _status;
    private readonly PublishedState _published;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private long _checkedRevision;                             // compactions up to this revision have been compared
    private bool _isBusy;

    /// <summary>Begins after the first interval.</summary>
    public CorruptionCheckActor(CorruptionChecks checks, MemberHashes hashes, LinearizableReader reads, NodeSetup setup)
    {
        (_checks, _hashes, _reads, _proposer, _member, _status, _published) =
            (checks, hashes, reads, setup.Proposer, setup.Member, setup.Member.Status, setup.Member.PublishedState);
        _slices = new DataComparer(checks.KeysPerSecond, hashes, setup.Member, setup.Shared);
        Receive<CompareSlice>(_ => Begin(CompareSliceAsync));
        Receive<CompareKeys>(_ => Begin(CompareKeysAsync));
        Receive<CompareCompactions>(_ => Begin(CompareCompactionsAsync));
        Receive<Compared>(End);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        if (_checks.KeysPerSecond > 0)
        {
            Timers.StartPeriodicTimer(nameof(CompareSlice), new CompareSlice(), _slicePause);
        }

        if (_checks.KeysInterval > TimeSpan.Zero)
        {
            Timers.StartPeriodicTimer(nameof(CompareKeys), new CompareKeys(), _checks.KeysInterval);
        }

        if (_checks.ComparesCompactions)
        {
            Timers.StartPeriodicTimer(nameof(CompareCompactions), new CompareCompactions(), _checks.CompactionsInterval);
        }
    }

    private void Begin(Func<long, Task<Compared>> compare)
    {
        if (_isBusy || !_status.Raft.IsLeader)
        {
            return;
        }

        _isBusy = true;
        compare(_checkedRevision).PipeTo(Self, failure: failed => new Compared([], _checkedRevision, failed.Message));
    }

    private void End(Compared compared)
    {
        _isBusy = false;
        _checkedRevision = compared.CheckedRevision;
        if (compared.Failure is not null)
        {
            _log.Warning("failed to compare the members' data: {0}", compared.Failure);
        }

        foreach (var member in compared.Corrupt.Where(member => !_member.HasGivenUp && !_published.Current.Alarms.Contains(member, AlarmType.Corrupt)))
        {
            if (_published.Current.Members.IsReplica(member))  // the alarm would stop the voters' writes
            {
                _log.Error("found data inconsistency: stopping the replica {0}{1}", member, compared.Where);
                _hashes.StopReplica(member);
                continue;
            }

            _log.Error(
                "found data inconsistency: raising the CORRUPT alarm for member {0}{1}{2}", member,
                member.Value == 0 ? ", as there is no majority that agrees" : "", compared.Where);
            _proposer.SetCorruptAsync(member.Value, isCorrupt: true);              // if it is refused or lost, the next check repeats it
        }
    }

    private async Task<Compared> CompareSliceAsync(long checkedRevision) => await _slices.CompareNextAsync().ConfigureAwait(false) is { } difference
        ? new Compared(difference.Members, checkedRevision, null) { Where = $": {difference}" }
        : new Compared([], checkedRevision, null);

    private async Task<Compared> CompareKeysAsync(long checkedRevision)
    {
        var (error, before) = await _hashes.TakeAsync(0).ConfigureAwait(false);
        var others = await _hashes.AskAsync(before.Hash.HashRevision).ConfigureAwait(false);
        var confirmed = await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);
        if (error != KvError.None || !confirmed.Ok)
        {
            return new Compared([], checkedRevision, $"{(error != KvError.None ? error : confirmed.Error)}");
        }

        var after = (await _hashes.TakeAsync(0).ConfigureAwait(false)).Hash;
        var corrupt = CorruptionChecker.FindCorrupt(
            before, after, others.Where(static other => other.Error == KvError.None).Select(static other => other.Hash));
        return new Compared(corrupt is { } member ? [member] : [], checkedRevision, null);
    }

    /// <summary>Compares the hashes of compactions, the newest first, until one could be compared with all members.</summary>
    private async Task<Compared> CompareCompactionsAsync(long checkedRevision)
    {
        var taken = _published.CompactionHashes.All.ToArray().Where(hash => hash.HashRevision > checkedRevision).Reverse();
        foreach (var hash in taken)
        {
            var others = await _hashes.AskAsync(hash.HashRevision).ConfigureAwait(false);
            var own = new MemberHash(_status.Self, hash, 0);
            var corrupt = CorruptionChecker.FindDeviating(
                own, others.Where(static other => other.Error == KvError.None).Select(static other => other.Hash), others.Count + 1, out var isComplete);
            if (isComplete)
            {
                return new Compared(corrupt, hash.HashRevision, null);
            }
        }

        return new Compared([], checkedRevision, null);
    }

    private sealed record CompareSlice;

    private sealed record CompareKeys;

    private sealed record CompareCompactions;

    private sealed record Compared(IReadOnlyList<NodeId> Corrupt, long CheckedRevision, string? Failure)
    {
        /// <summary>Text for the log about the first keys that differ; empty if they are not known.</summary>
        public string Where { get; init; } = "";
    }
}
