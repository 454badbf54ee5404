using Akka.Actor;
using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

internal sealed partial class RaftActor
{
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromSeconds(10);

    /// <summary>The minimum time between two rewrites of the record that happen only because the file was opened. A scanner may open each new file.</summary>
    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(10);

    private readonly RollbackDetector _rollbackDetector;
    private IncarnationRecord? _savedIncarnations;
    private string? _saveFailure;
    private bool _isSavingIncarnations;
    private bool _wasCatchingUpForVote;
    private MonotonicTime _reminded = MonotonicTime.Never;
    private MonotonicTime _markedAt = MonotonicTime.Never;
    private MonotonicTime _renewedAt = MonotonicTime.Never;
    private bool _wasRecordOpened;

    /// <summary>Sends a handshake to members that do not know this incarnation yet, or have not reported theirs.</summary>
    private void SendHandshakes()
    {
        foreach (var handshake in _rollbackDetector.Due(_core, _peers.Keys))
        {
            SendHandshake(handshake);
        }
    }

    private void SendHandshake(RaftMessage handshake)
    {
        if (_peers.TryGetValue(handshake.To, out var peer))
        {
            peer.Tell(handshake);
        }
    }

    /// <summary>Handles a member's handshake, which may show that one of the two has another history or has lost data.</summary>
    private void HandleHandshake(RaftMessage.Handshake handshake)
    {
        var wasInDoubt = _rollbackDetector.IsInDoubt;
        var knewOfLoss = _rollbackDetector.WasRolledBackWithMajority;
        var notice = _rollbackDetector.Handle(_core, handshake, out var answer);
        if (answer is not null)
        {
            SendHandshake(answer);
        }

        if (notice is not null)
        {
            _log.Error(
                _rollbackDetector.IsInDoubt && !wasInDoubt
                    ? "this member's disk has gone back in time; it does not vote or acknowledge writes until enough other members have answered: "
                        + "{0} reports: {1}"
                    : "member {0} is left out because its log contradicts this member's. It may have acknowledged writes that are missing here: "
                        + "save its data (kvactors --save-snapshot) before you replace it. Details: {1}",
                Label(handshake.From), notice);
        }

        if (_rollbackDetector.WasRolledBackWithMajority && !knewOfLoss)
        {
            ReportLostWrites();
        }

        if (_rollbackDetector.HasLostData)
        {
            Context.Parent.Tell(NodeSupervisorCommand.LostData.Instance);
            return;
        }

        if (_rollbackDetector.IsInDoubt && !wasInDoubt)
        {
            _core.StepDown();
            _setup.Member.Status.ServedBefore = null;
        }

        ShowLeftOut();
        FollowLoss();
        EndDoubt();
        SaveIncarnations();
        Drain(urgent: true);
    }

    private void TickRollbackDetector()
    {
        _rollbackDetector.Tick();
        FollowLoss();
        SendHandshakes();
        if (_rollbackDetector.IsInDoubt)
        {
            CampaignIfAlone();
        }

        if (_wasCatchingUpForVote && !_core.IsCatchingUpForVote)
        {
            _wasCatchingUpForVote = false;
            _log.Info("this member has recovered the entries that it had lost, and votes again: index {0}", _core.Log.LastIndex);
        }

        Mark();
        RenewCopiedRecord();
        SaveIncarnations();
        RepeatWarning();
    }

    private void Mark()
    {
        var now = MonotonicTime.Now(_setup.Shared.Clock);
        if (_markedAt != MonotonicTime.Never && now.Since(_markedAt) < _setup.Limits.MarkInterval)
        {
            return;
        }

        if (_markedAt != MonotonicTime.Never)                  // an incarnation's own number is its first rollback marker
        {
            _rollbackDetector.Mark(_core, Incarnation.From(_setup.Shared.Clock));
        }

        _markedAt = now;
    }

    /// <summary>
    /// Rewrites the record after another process has opened it, because that process may be copying the directory. The copy then lacks the new file, so it is
    /// detected even if it is restored over the old files before the next rollback marker.
    /// </summary>
    private void RenewCopiedRecord()
    {
        _wasRecordOpened |= _setup.WasRecordOpened();
        var now = MonotonicTime.Now(_setup.Shared.Clock);
        if (!_wasRecordOpened || _isSavingIncarnations || (_renewedAt != MonotonicTime.Never && now.Since(_renewedAt) < RenewInterval))
        {
            return;
        }

        (_wasRecordOpened, _renewedAt, _savedIncarnations) = (false, now, null);
    }

    private void EndDoubt()
    {
        var isFirstStart = IncarnationRecord.IsFirstStart(_rollbackDetector.Doubt);
        var isInitialMember = _rollbackDetector.Doubt == IncarnationRecord.FirstStart;
        var awaitsRevision = !isFirstStart && !HasAppliedOwnLog;
        if (awaitsRevision || !_rollbackDetector.TryEndDoubt(_core, out var isLossy))
        {
            return;
        }

        _wasCatchingUpForVote = _core.IsCatchingUpForVote;
        if (isFirstStart && !_wasCatchingUpForVote)
        {
            if (_rollbackDetector.Missing(_core) is { Count: > 0 } missing)
            {
                _log.Info(
                    "the cluster starts without members that have not answered. If one of them has earlier data of this cluster, "
                        + "one side stops when they meet: {0}", Text(missing));
            }

            Skip(_firstElection.SkipAfterBootstrap());
            return;
        }

        // An initial member gets here only if none of the members that have answered knows an earlier run of it.
        var isKnownToBeNew = isInitialMember && _rollbackDetector.Missing(_core).Count == 0;
        if (isKnownToBeNew || (isFirstStart && !isLossy))
        {
            _wasCatchingUpForVote = false;
            _log.Info("the cluster has started before this member, which votes when it has caught up");
            return;
        }

        if (isLossy)
        {
            ReportLostWrites();
            return;
        }

        var reason = _wasCatchingUpForVote switch
        {
            true => "it does not vote until it has caught up",
            false when IsSoleVoter => "there is no other member to compare it with",
            false => "it lacks nothing that the other members have",
        };
        _log.Warning("this member continues with a data directory that may be an old copy: {0}", reason);
        if (IsSoleVoter && !_wasCatchingUpForVote)
        {
            ContinueAfterLoss();
        }
    }

    private void ReportLostWrites()
    {
        _log.Error(
            "a majority of the members has lost acknowledged writes, because their data directories are old copies. "
            + "The cluster continues with the data of the reachable members, and writes "
            + "acknowledged since the copies were made may be gone: last entry {0}", _core.Log.LastIndex);
        ContinueAfterLoss();
    }

    /// <summary>Drops the messages of members that contradict this member's state. Such a message never stops the process.</summary>
    private void LeaveOutContradictingMembers()
    {
        foreach (var contradiction in _core.TakeContradictions())
        {
            if (_rollbackDetector.LeaveOut(contradiction.From, contradiction.Reason))
            {
                _log.Error("member {0} is left out until it is restarted: {1}", Label(contradiction.From), contradiction.Reason);
                ShowLeftOut();
            }
        }
    }

    private void ShowLeftOut()
    {
        foreach (var member in _peers.Keys)
        {
            _setup.Shared.Metrics.Peers.LeftOut.With(_setup.Member.Status.Self.ToString(), new NodeId(member).ToString())
                .Set(_rollbackDetector.IsLeftOut(member) ? 1 : 0);
        }

        if (_rollbackDetector.IsLeftOutByMajority(_core))
        {
            Context.Parent.Tell(
                new NodeSupervisorCommand.OtherHistory(
                    string.Join("; ", _rollbackDetector.LeftOut.Select(other => $"member {Label(other.Key)}: {other.Value}"))));
        }
    }

    /// <summary>
    /// Repeats the warning that this member is in doubt or is waiting for lost entries, because an operator may read the log long after the first warning.
    /// </summary>
    private void RepeatWarning()
    {
        var now = MonotonicTime.Now(_setup.Shared.Clock);
        var waits = _core.IsCatchingUpForVote && _core.Leader == RaftConfig.None;
        if (!_rollbackDetector.IsInDoubt && !waits)
        {
            _reminded = MonotonicTime.Never;
            return;
        }

        if (_reminded != MonotonicTime.Never && now.Since(_reminded) < ReminderInterval)
        {
            return;
        }

        _reminded = now;
        if (!_rollbackDetector.IsInDoubt)
        {
            _log.Warning(
                "this member does not vote until a leader has resent the entries that it lost, up to entry {0} of term {1}; its log ends at {2}, "
                    + "and there is no leader", _core.LeastLogForVote.Index,
                _core.LeastLogForVote.Term, _core.Log.LastIndex);
            return;
        }

        var missing = _rollbackDetector.Missing(_core);
        const string text = "this member does not vote yet, because it may have lost acknowledged writes ({0}). It waits for {1}";
        var awaited = missing.Count == 0 ? "the member list" : $"an answer from {Text(missing)}";
        if (!IncarnationRecord.IsFirstStart(_rollbackDetector.Doubt))
        {
            _log.Warning(text, _rollbackDetector.Doubt, awaited);
        }
        else if (_rollbackDetector.NeedsAllInitialMembers && _setup.Member.Status.Lineage.WaitsForAllMembers)
        {
            _log.Warning(
                "this member has restored a backup and waits for {0}, which may still have newer data. If they are gone for good, "
                + "stop the other members and run kvactors recover --restore-from on each",
                awaited);
        }
        else if (_rollbackDetector.NeedsAllInitialMembers && _rollbackDetector.Doubt == IncarnationRecord.FirstStart)
        {
            _log.Info(
                "this member has no data and waits for {0}. A new cluster begins when all its members have started. "
                + "If the missing ones never had data, --manage-members=false begins the cluster without them",
                awaited);
        }
        else
        {
            _log.Info("this member has no data and does not vote yet, because another member may know that it had data before. It waits for {0}", awaited);
        }
    }

    private string Text(IReadOnlyList<ulong> members) => string.Join(", ", members.Select(Label));

    private string Label(ulong member) =>
        _setup.Member.PublishedState.Current.Members.All.Concat(_members.All).Concat(_setup.Known).FirstOrDefault(known => known.Id.Value == member)?.Label
        ?? new NodeId(member).ToString();

    private void SaveIncarnations()
    {
        if (_isSavingIncarnations || _rollbackDetector.Record(_core) is var latest && latest.Equals(_savedIncarnations))
        {
            return;
        }

        _isSavingIncarnations = true;
        _setup.SaveIncarnations(latest)
            .PipeTo(Self, success: () => new IncarnationsSaved(latest, null), failure: static cause => new IncarnationsSaved(null, cause.Message));
    }

    /// <summary>Handles the result of writing the incarnation record; a failed write is repeated at the next tick.</summary>
    private void Saved(IncarnationsSaved saved)
    {
        _isSavingIncarnations = false;
        if (saved.Record is not null)
        {
            _savedIncarnations = saved.Record;
            _rollbackDetector.Saved(saved.Record);
        }

        if (saved.Failure is not null && saved.Failure != _saveFailure)
        {
            _log.Warning("failed to write the record of this member's runs, retrying: {0}", saved.Failure);
        }

        _saveFailure = saved.Failure;
    }

    private sealed record IncarnationsSaved(IncarnationRecord? Record, string? Failure);
}
