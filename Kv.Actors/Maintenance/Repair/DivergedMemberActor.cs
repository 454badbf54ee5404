using Akka.Actor;
using Akka.Event;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Requests;

namespace Kv.Actors.Repair;

/// <summary>Stops this member when the leader has found that its data has diverged, so that its next start fetches the others' data.</summary>
/// <remarks>It also clears the CORRUPT alarm of a member that was removed before it could do so itself. That alarm would block all writes.</remarks>
internal sealed class DivergedMemberActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1), _longestClearing = TimeSpan.FromSeconds(1);

    private readonly NodeSetup _setup;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Creates the actor, which polls for the alarm once a second.</summary>
    public DivergedMemberActor(NodeSetup setup)
    {
        _setup = setup;
        Receive<Tick>(_ =>
        {
            ClearAlarmsOfRemoved();
            CheckAlarm();
        });
        Receive<Cleared>(_ => _setup.Ended.TrySetResult(NodeExitReason.Differs(_setup.Member.Status.Self)));
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _pause);
    }

    /// <summary>Every member proposes this, because the leader may have an earlier release.</summary>
    private void ClearAlarmsOfRemoved()
    {
        var root = _setup.Member.PublishedState.Current;
        if (!root.Alarms.HasCorrupt || !_setup.Member.Status.Raft.HasLeader)
        {
            return;
        }

        var outdated = root.Alarms.Of(AlarmType.Corrupt).Where(alarm => root.Members.WasRemoved(new NodeId(alarm.MemberID)));
        foreach (var alarm in outdated)
        {
            _setup.Proposer.SetCorruptAsync(alarm.MemberID, isCorrupt: false);     // if it is lost, the next poll retries
        }
    }

    private void CheckAlarm()
    {
        var (status, root) = (_setup.Member.Status, _setup.Member.PublishedState.Current);
        if (!root.Alarms.Contains(status.Self, AlarmType.Corrupt) || !status.Raft.HasLeader || status.AppliedIndex < status.CommitIndex)
        {
            return;                                            // while the log is being replayed, the alarm may be an old one
        }

        // The others can readmit this member only if they are a majority. It may even have the last copy of the data.
        var others = new ReconfigHealthCheck(
            root.Members, status.Self, id => _setup.Member.Connected.ConnectedSince(id) is null ? null : ReconfigHealthCheck.Settled);
        if (others.MayReplace(status.Self) != KvError.None)
        {
            return;
        }

        try
        {
            UnusableData.Mark(_setup.Host.Disk, _setup.Settings.DataDir, "its data differs from that of most members");
        }
        catch (IOException failure)
        {
            _log.Warning("this member's data differs from the others', but the marker file could not be written: {0}", failure.Message);
            return;                                            // the next poll retries
        }

        // No start will use this data again, so the others can resume their writes now.
        _setup.Member.HasGivenUp = true;
        Timers.CancelAll();
        Timers.StartSingleTimer(Cleared.Instance, Cleared.Instance, _longestClearing);
        _setup.Proposer.SetCorruptAsync(status.Self.Value, isCorrupt: false)
            .PipeTo(Self, success: static _ => Cleared.Instance, failure: static _ => Cleared.Instance);
    }

    private sealed record Cleared
    {
        public static readonly Cleared Instance = new();
    }

    private sealed record Tick
    {
        public static readonly Tick Instance = new();
    }
}
