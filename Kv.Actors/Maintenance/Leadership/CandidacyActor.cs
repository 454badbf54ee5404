using System.Text;
using Akka.Actor;
using Akka.Event;
using Google.Protobuf;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Requests;

namespace Kv.Actors.Leadership;

/// <summary>Sends this voter's candidacy to the other voters every second, and logs why the leader does not hand over.</summary>
internal sealed class CandidacyActor : HandlerActor, IWithTimers
{
    private const string OlderLeader = "the leader runs release 0.4.0 or older";

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1), _logInterval = TimeSpan.FromSeconds(10);

    private readonly LeaderPriorityFeature _feature;
    private readonly RunningCore _node;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private (string Reason, MonotonicTime QuietUntil) _logged = ("", default);

    /// <summary>Begins after the first interval.</summary>
    public CandidacyActor(LeaderPriorityFeature feature, RunningCore node)
    {
        (_feature, _node) = (feature, node);
        Receive<Tick>(_ => Send());
        Receive<LeaderAnswered>(answered => LogChange(answered.Reply));
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _interval);
    }

    private void Send()
    {
        if (!_feature.IsCandidate)
        {
            return;
        }

        var candidacy = _feature.Describe().ToByteArray();
        foreach (var voter in _feature.ConnectedVoters)
        {
            var answer = _node.Setup.CallAsync(_node.Actors, voter, PeerRpc.Candidacy, candidacy);
            if (voter.Value == _node.Setup.Member.Status.Raft.Leader)
            {
                answer.PipeTo(Self, success: static reply => new LeaderAnswered(reply));
            }
        }
    }

    private void LogChange(PeerReply reply)
    {
        var now = MonotonicTime.Now(_node.Setup.Shared.Clock);
        var reason = reply.Error == KvError.NotCapable ? OlderLeader : Encoding.UTF8.GetString(reply.Body.Span);
        if (reason.Length == 0 || reason == _logged.Reason || now < _logged.QuietUntil)
        {
            return;
        }

        _logged = (reason, now.Plus(_logInterval));
        if (reason == OlderLeader)
        {
            _log.Warning("--leader-priority has no effect yet: {0}. Update that member, or use etcdctl move-leader", reason);
            return;
        }

        _log.Info("this member has a higher leader priority than the leader, but does not take over yet: {0}", reason);
    }

    private sealed record Tick
    {
        public static readonly Tick Instance = new();
    }

    private sealed record LeaderAnswered(PeerReply Reply);
}
