using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Node;
using Kv.Actors.Replication;
using Kv.Actors.Requests;

namespace Kv.Actors.Repair;

/// <summary>Requests the promotion of a readmitted member until it is a voter.</summary>
internal sealed class RejoinedMemberActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly MembershipService _membership;
    private readonly MemberState _member;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly bool _staysLearner;
    private bool _wasLearner;

    /// <summary>Creates the actor, which sends its first request after a second.</summary>
    public RejoinedMemberActor(MembershipService membership, NodeSetup setup)
    {
        (_membership, _member, _staysLearner) = (membership, setup.Member, setup.Identity.StaysLearner || setup.Settings.IsReplica);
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
        if (self is { IsLearner: true, IsReplica: false } && !_staysLearner)
        {
            _membership.PromoteAsync(self.Id).PipeTo(Self, success: static _ => Answered.Instance, failure: static _ => Answered.Instance);
        }
        else
        {
            Context.Stop(Self);
        }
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
