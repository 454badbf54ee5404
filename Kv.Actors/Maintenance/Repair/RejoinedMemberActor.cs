using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;
using Kv.Actors.Requests;

namespace Kv.Actors.Repair;

/// <summary>Requests the promotion of a readmitted member until it is a voter, and clears the alarms of its old id.</summary>
internal sealed class RejoinedMemberActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly MembershipService _membership;
    private readonly MemberState _member;
    private readonly Proposer _proposer;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly bool _staysLearner;
    private bool _wasLearner;

    /// <summary>Creates the actor, which sends its first request after a second.</summary>
    public RejoinedMemberActor(MembershipService membership, NodeSetup setup)
    {
        (_membership, _member, _proposer, _staysLearner) = (membership, setup.Member, setup.Proposer, setup.Identity.StaysLearner);
        Receive<Ask>(_ => AskForVote());
        Receive<Answered>(_ => AskLater());                    // the leader refuses until this member has most of its log
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        AskLater();
    }

    private void AskLater() => Timers.StartSingleTimer(Ask.Instance, Ask.Instance, _pause);

    private void AskForVote()
    {
        if (_member.PublishedState.Current.Members.Find(_member.Status.Self) is not { } self)
        {
            AskLater();                                        // the member has not applied its own addition yet
            return;
        }

        if (_wasLearner && !self.IsLearner)
        {
            _log.Info("this member has caught up, and votes: {0}", self.Id);
        }

        _wasLearner = self.IsLearner;
        var hasAlarms = ClearAlarms();
        if (self.IsLearner && !_staysLearner)
        {
            _membership.PromoteAsync(self.Id).PipeTo(Self, success: static _ => Answered.Instance, failure: static _ => Answered.Instance);
        }
        else if (hasAlarms)
        {
            AskLater();
        }
        else
        {
            Context.Stop(Self);
        }
    }

    /// <summary>Clears the CORRUPT alarms of removed members, including this member's old id. Such an alarm blocks all writes.</summary>
    /// <returns>Whether there were any.</returns>
    private bool ClearAlarms()
    {
        var root = _member.PublishedState.Current;
        var outdated = root.Alarms.Of(AlarmType.Corrupt).Where(alarm => root.Members.WasRemoved(new NodeId(alarm.MemberID))).ToList();
        foreach (var alarm in outdated)
        {
            _proposer.SetCorruptAsync(alarm.MemberID, isCorrupt: false);           // if it is lost, the next tick retries
        }

        return outdated.Count > 0;
    }

    private sealed record Ask
    {
        public static readonly Ask Instance = new();
    }

    private sealed record Answered
    {
        public static readonly Answered Instance = new();
    }
}
