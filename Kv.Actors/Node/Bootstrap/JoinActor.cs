using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Actors.Replication;

namespace Kv.Actors.Bootstrap;

/// <summary>The parameters of a <see cref="JoinActor"/>.</summary>
/// <param name="Others">The members to ask.</param>
/// <param name="Ask">The question, with the URLs for the answer.</param>
/// <param name="Transport">Connects to them.</param>
/// <param name="IsEnough">Whether a message ends the wait.</param>
/// <param name="Answered">Receives the answer that ends the wait; null if another kind of message ends it.</param>
/// <param name="Stopped">Completes when the actor has stopped and its connections are closed.</param>
internal sealed record JoinActorSetup(
    IReadOnlyList<InitialMember> Others, PeerMessage.MemberListRequest Ask, IPeerTransport Transport, Predicate<PeerMessage> IsEnough,
    TaskCompletionSource<PeerMessage.MemberListResponse?> Answered, TaskCompletionSource Stopped)
{
    /// <summary>Maximum number of additional members that are asked because they ping this one.</summary>
    public int MaxCallers { get; init; }

    /// <summary>Gets the answers, and ends the wait if it refuses the start; null if an etcd counts as a silent member.</summary>
    public EtcdGuard? Etcd { get; init; }

    /// <summary>Gets the answers, and ends the wait if all of them ask for a credential.</summary>
    public CredentialRefusals Refusals { get; } = new();

    /// <summary>Time that a member has to send its list after an etcd has answered, or another member has refused.</summary>
    public TimeSpan Grace { get; init; }
}

/// <summary>Asks the members of a cluster for the member list, on behalf of a joining member that does not know its own id yet.</summary>
/// <remarks>
/// Until the node starts, this actor is the transport's endpoint. It drops late answers to an earlier start, because they may predate the removal of
/// the previous member at this URL.
/// </remarks>
internal sealed class JoinActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(500);

    private readonly JoinActorSetup _setup;
    private readonly List<(ClusterMember Member, IPeerConnection Connection)> _others = [];

    /// <summary>Starts asking at once.</summary>
    public JoinActor(JoinActorSetup setup)
    {
        _setup = setup;
        foreach (var other in setup.Others)
        {
            Connect(other);
        }

        setup.Transport.DeliverTo(Self);
        Receive<Ask>(_ => AskAll());
        Receive<PeerMessage>(Handle);
        Receive<RaftCommand.EtcdFound>(NoteEtcd);
        Receive<GraceOver>(_ => EndIfRefused());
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
        foreach (var (_, connection) in _others)
        {
            connection.Close();
        }

        base.PostStop();
        _setup.Stopped.TrySetResult();
    }

    private void Handle(PeerMessage message)
    {
        var answer = message as PeerMessage.MemberListResponse;
        if (_setup.Answered.Task.IsCompleted || (answer is not null && answer.Number != _setup.Ask.Number))
        {
            return;
        }

        if (answer is not null)
        {
            _setup.Etcd?.Note(answer);
            _setup.Refusals.Note(answer);
        }

        if (answer is { NeedsCredential: true })
        {
            StartGrace();
            return;
        }

        // A stranger's list could lead this member into another cluster, so a stranger is asked only if there is no member to ask.
        var mayAsk = !message.IsFromStranger || _setup.Others.Count == 0;
        if (mayAsk && message is PeerMessage.Ping { PeerUrls: [_, ..] urls } && _others.Count < _setup.Others.Count + _setup.MaxCallers
            && !_others.Exists(other => other.Member.IsAt(urls)))
        {
            Connect(new InitialMember("", urls));
            AskAll();
        }

        if (_setup.IsEnough(message))
        {
            _setup.Answered.TrySetResult(answer);
        }
    }

    private void NoteEtcd(RaftCommand.EtcdFound found)
    {
        _setup.Etcd?.NoteEtcd(found.Url);
        StartGrace();
    }

    private void StartGrace()
    {
        if (!Timers.IsTimerActive(GraceOver.Instance))
        {
            Timers.StartSingleTimer(GraceOver.Instance, GraceOver.Instance, _setup.Grace);
        }
    }

    private void EndIfRefused()
    {
        if (_setup.Etcd is { Refuses: true } || _setup.Refusals.AreUnanimous)
        {
            _setup.Answered.TrySetResult(null);
        }
        else
        {
            _setup.Refusals.Reset();
        }
    }

    private void Connect(InitialMember other)
    {
        var member = new ClusterMember(default, other.Name, other.PeerUrls, [], IsLearner: false);
        _others.Add((member, _setup.Transport.Connect(member)));
    }

    private void AskAll()
    {
        foreach (var (_, connection) in _others)
        {
            connection.TrySend(_setup.Ask);
            connection.Flush();
        }
    }

    private sealed record Ask
    {
        public static readonly Ask Instance = new();
    }

    private sealed record GraceOver
    {
        public static readonly GraceOver Instance = new();
    }
}
