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

/// <summary>Ends this member when the leader has found that its data differ from the others', so that its next start fetches theirs.</summary>
internal sealed class DivergedMemberActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1), _longestClearing = TimeSpan.FromSeconds(1);

    private readonly NodeSetup _setup;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Begins to look for the alarm.</summary>
    public DivergedMemberActor(NodeSetup setup)
    {
        _setup = setup;
        Receive<Look>(_ => LookForAlarm());
        Receive<Cleared>(_ => _setup.Ended.TrySetResult(NodeExitReason.Differs(_setup.Member.Status.Self)));
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(Look.Instance, Look.Instance, _pause);
    }

    private void LookForAlarm()
    {
        var (status, root) = (_setup.Member.Status, _setup.Member.PublishedState.Current);
        if (!root.Alarms.Contains(status.Self, AlarmType.Corrupt) || !status.Raft.HasLeader || status.AppliedIndex < status.CommitIndex)
        {
            return;                                            // while the log is applied again, an alarm may be one of long ago
        }

        // Nobody could take it in again if the others were no majority. It may even be the only one that is left.
        var others = new ReconfigHealthCheck(root.Members, status.Self, id => _setup.Member.Connected.ConnectedSince(id) is null ? null : ReconfigHealthCheck.Settled);
        if (others.MayReplace(status.Self) != KvError.None)
        {
            return;
        }

        try
        {
            UnusableData.Mark(_setup.Host.Disk, _setup.Settings.DataDir, "its data differ from those of most members");
        }
        catch (IOException failure)
        {
            _log.Warning("the data of this member differ from the others', and that could not be written down: {0}", failure.Message);
            return;                                            // the next look tries again
        }

        // No start uses these data any more, so the others need not stop their writes until this member is back.
        _setup.Member.HasGivenUp = true;
        Timers.CancelAll();
        Timers.StartSingleTimer(Cleared.Instance, Cleared.Instance, _longestClearing);
        _setup.Proposer.SetCorruptAsync(status.Self.Value, isCorrupt: false).PipeTo(Self, success: static _ => Cleared.Instance, failure: static _ => Cleared.Instance);
    }

    private sealed record Cleared
    {
        public static readonly Cleared Instance = new();
    }

    private sealed record Look
    {
        public static readonly Look Instance = new();
    }
}
