using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;

namespace Kv.Actors.Bootstrap;

/// <summary>Asks the members of a cluster for the member list, on behalf of a joining member that does not know its own id yet.</summary>
/// <remarks>
/// Until the node starts it is the endpoint of the transport. Messages other than such questions and the answer are meant for the node, and are dropped; so is a late
/// answer to an earlier incarnation, which may predate the removal of the member that was here before.
/// </remarks>
internal sealed class JoinActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(500);

    private readonly IReadOnlyList<IPeerConnection> _others;
    private readonly PeerMessage.MemberListRequest _ask;
    private readonly TaskCompletionSource _stopped;

    /// <summary>Starts asking at once.</summary>
    /// <param name="others">The members to ask.</param>
    /// <param name="ask">The question, with the URLs for the answer.</param>
    /// <param name="transport">Connects to them.</param>
    /// <param name="isEnough">Whether an answer, or the question of another member that starts, ends the asking.</param>
    /// <param name="answered">Gets the first answer that does; null for a question.</param>
    /// <param name="stopped">Completes when this actor has stopped and its connections are closed.</param>
    public JoinActor(IReadOnlyList<InitialMember> others, PeerMessage.MemberListRequest ask, IPeerTransport transport, Predicate<PeerMessage> isEnough, TaskCompletionSource<PeerMessage.MemberListResponse?> answered, TaskCompletionSource stopped)
    {
        (_ask, _stopped) = (ask, stopped);
        _others = [.. others.Select(other => transport.Connect(new ClusterMember(default, other.Name, other.PeerUrls, [], IsLearner: false)))];
        transport.DeliverTo(Self);
        Receive<Ask>(_ => AskAll());
        Receive<PeerMessage.MemberListResponse>(answer => answered.TrySetResult(answer), answer => answer.Number == ask.Number && isEnough(answer));
        Receive<PeerMessage.MemberListRequest>(_ => answered.TrySetResult(null), question => isEnough(question));
        Receive<PeerMessage>(_ => { });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(Ask.Instance, Ask.Instance, TimeSpan.Zero, AskInterval);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        foreach (var other in _others)
        {
            other.Close();
        }

        base.PostStop();
        _stopped.TrySetResult();
    }

    private void AskAll()
    {
        foreach (var other in _others)
        {
            other.TrySend(_ask);
            other.Flush();
        }
    }

    private sealed record Ask
    {
        public static readonly Ask Instance = new();
    }
}
