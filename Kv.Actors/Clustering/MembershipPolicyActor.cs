using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;
using Kv.Actors.Model;

namespace Kv.Actors.Clustering;

/// <summary>
/// Carries out the decisions of <see cref="MembershipPolicy"/>: keeps the node's lease, joins, removes other nodes, and stops the actor system.
/// </summary>
/// <remarks>It polls ten times a second, because reading the store's state is cheap. At most one request to the store is pending.</remarks>
internal sealed class MembershipPolicyActor : UntypedActor, IWithTimers
{
    /// <summary>A dedicated thread, so that no other actor delays the renewal of the lease.</summary>
    public const string Dispatcher = "kv.judge-dispatcher";

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(100);

    /// <summary>A gap between two ticks of at least this length means that the process was paused.</summary>
    private static readonly TimeSpan _pauseThreshold = TimeSpan.FromSeconds(1);

    /// <summary>Time after which an attempt to join is repeated, through another node if there is one.</summary>
    private static readonly TimeSpan _joinAgain = TimeSpan.FromSeconds(2);

    private readonly Cluster _cluster;
    private readonly MembershipPolicyActorSetup _setup;
    private readonly ClusterNode _self;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HashSet<int> _quarantined = [];
    private MembershipPolicy _policy;
    private IClusterStore _store = null!;                       // set before the first tick
    private IReadOnlyList<AkkaMember> _unconfirmed = [];        // the members at the time of the pending read
    private State _state;
    private int _attempts;
    private MonotonicTime? _lastTick;
    private TimeSpan _pausedFor;                                 // the last pause since the lease was known to be valid
    private string? _obstacle;
    private string _doubt = "";                                 // why this node may have to restart its join
    private (string Through, MonotonicTime At, int Attempts) _joined;

    /// <summary>Waits for the store.</summary>
    public MembershipPolicyActor(Cluster cluster, MembershipPolicyActorSetup setup)
    {
        (_cluster, _setup) = (cluster, setup);
        _self = new ClusterNode(NameOf(cluster.SelfAddress), cluster.SelfUniqueAddress.Uid)
        {
            System = cluster.SelfAddress.System,
            Akka = typeof(Cluster).Assembly.GetName().Version?.ToString(3) ?? "",
        };
        _policy = new MembershipPolicy(_self);
    }

    private enum State
    {
        /// <summary>No request is pending, so the actor may send one.</summary>
        Idle,

        /// <summary>A request to the store or to Akka is pending.</summary>
        AwaitingAnswer,

        /// <summary>The actor system is stopping. The actor makes no further decisions.</summary>
        Leaving,
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        _setup.Store.Task.PipeTo(Self);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        Context.System.EventStream.Unsubscribe(Self);
        base.PostStop();
    }

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IClusterStore store:
                _store = store;
                Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, TimeSpan.Zero, _interval);
                break;
            case Tick:
                DetectPause();
                Decide(_store.Current, Members(), isCertain: false);
                break;
            case ClusterView view:
                EndRequest();
                Decide(view, _unconfirmed, isCertain: true);
                break;
            case Written written:
                EndRequest();
                if (written.Revision > 0)
                {
                    _policy.Entered(written.Revision);
                }

                break;
            case Status.Failure failed:
                EndRequest();
                _log.Debug("an Akka cluster request to the store failed: {0}", failed.Cause.GetBaseException().Message);
                break;
            case ClusterEvent.CurrentClusterState { Members.Count: 0 }:
                RestartJoin();
                break;
            case ClusterEvent.CurrentClusterState:
                Leave(_doubt);                                  // it has already joined, and other nodes may depend on it
                break;
            case ThisActorSystemQuarantinedEvent quarantined:
                Leave($"{NameOf(quarantined.RemoteAddress)} has quarantined it");
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Decide(ClusterView view, IReadOnlyList<AkkaMember> members, bool isCertain)
    {
        if (_state == State.Leaving)
        {
            return;
        }

        PolicyStep step = _setup.Fence.IsOpen ? _policy.Decide(view, members, MonotonicTime.Now(_setup.Clock), isCertain)
            : members.Count > 0 ? new PolicyStep.Leave(WhyLate())
            : new PolicyStep.RestartJoin(WhyLate());
        switch (step)
        {
            case PolicyStep.Wait { IsOwnMistake: true } wait when _setup.IsApplication:
                Explain(wait.Obstacle);
                Stop(wait.Obstacle!);
                break;
            case PolicyStep.Wait wait:
                Explain(wait.Obstacle);
                break;
            case PolicyStep.RestartJoin restart when _state == State.Idle:
                Withdraw(restart.Reason);
                break;
            case PolicyStep.Join join:
                Join(join.Through);
                break;
            case PolicyStep.Down down:
                Remove(down.Members);
                break;
            case PolicyStep.Leave leave:
                Leave(leave.Reason);
                break;
            case PolicyStep.Enter enter when _state == State.Idle:
                Explain(null);
                if (enter.Note is not null)
                {
                    _log.Warning("the Akka cluster: {0}", enter.Note);
                }

                Ask(EnterAsync(enter));
                break;
            case PolicyStep.Update update when _state == State.Idle:
                Ask(WriteAsync(new ClusterWrite(update.Node, 0) { Unchanged = [update.Node] }));
                break;
            case PolicyStep.Evict asked when _state == State.Idle:
                _log.Warning("Akka cluster node {0} is asked to leave and rejoin, because other nodes cannot reach it", asked.Node.Address);
                Ask(WriteAsync(new ClusterWrite(asked.Node, 0) { Unchanged = asked.Seen.Nodes }));
                break;
            case PolicyStep.Confirm when _state == State.Idle:
                _unconfirmed = members;
                Ask(_store.ReadAsync());
                break;
            default:
                break;                                         // another request is under way
        }
    }

    /// <summary>Records how long the process was paused, which explains a lost lease.</summary>
    private void DetectPause()
    {
        var now = MonotonicTime.Now(_setup.Clock);
        if (_lastTick is { } last && now.Since(last) is var gap && gap >= _pauseThreshold)
        {
            _pausedFor = gap;
        }
        else if (_setup.Fence.IsOpen)
        {
            _pausedFor = TimeSpan.Zero;
        }

        _lastTick = now;
    }

    private string WhyLate() => _pausedFor == TimeSpan.Zero
        ? "it could not renew its lease in time"
        : string.Create(CultureInfo.InvariantCulture, $"its process was paused for {_pausedFor.TotalSeconds:0.0} s, and could not renew its lease in time");

    private void EndRequest() => _state = _state == State.Leaving ? State.Leaving : State.Idle;

    /// <summary>Pipes the store's answer, or its failure, to this actor.</summary>
    private void Ask<T>(Task<T> answer)
    {
        _state = State.AwaitingAnswer;
        answer.PipeTo(Self);
    }

    private async Task<Written> EnterAsync(PolicyStep.Enter enter)
    {
        // The lease is stored before the write, whose answer may be lost.
        var lease = _setup.Fence.Lease ??= await _store.GrantAsync(_setup.Lease).ConfigureAwait(false);
        IReadOnlyList<ClusterNode> unchanged = enter.Through is null ? [] : [enter.Through, enter.Node with { Modified = 0 }];
        var revision = await _store.WriteAsync(
            new ClusterWrite(enter.Node, lease.Id) { IsFirst = enter.Through is null, Unchanged = unchanged }).ConfigureAwait(false);
        return new Written(revision);
    }

    /// <summary>Changes the key of a registered node; a later tick sees the result.</summary>
    private async Task<Written> WriteAsync(ClusterWrite write)
    {
        await _store.WriteAsync(write).ConfigureAwait(false);
        return new Written(0);
    }

    private void Join(IReadOnlyList<string> through)
    {
        var (names, now) = (string.Join(", ", through), MonotonicTime.Now(_setup.Clock));
        if (_joined.Through == names && now.Since(_joined.At) < _joinAgain)
        {
            return;
        }

        // Joins through one node at a time, the last one first. Akka can cancel such an attempt (Withdraw), but not one with several seed nodes.
        _joined = (names, now, _joined.Attempts + 1);
        _cluster.Join(through.Count == 0 ? _cluster.SelfAddress : AddressOf(through[through.Count - 1 - ((_joined.Attempts - 1) % through.Count)]));
    }

    /// <summary>Cancels the attempt to join, and asks Akka whether the attempt had already succeeded.</summary>
    private void Withdraw(string reason)
    {
        (_state, _doubt) = (State.AwaitingAnswer, reason);
        if (_joined.Attempts > 0)
        {
            // Akka refuses this address, which cancels the previous attempt. The name appears in Akka's log line.
            _cluster.Join(new Address(_cluster.SelfAddress.Protocol, "nobody, as this node starts over", _cluster.SelfAddress.Host, _cluster.SelfAddress.Port));
        }

        _cluster.SendCurrentClusterState(Self);
    }

    /// <summary>Releases the node's registration and restarts the join. No other node depends on its lease yet, so its actors keep running.</summary>
    private void RestartJoin()
    {
        if (_state == State.Leaving)
        {
            return;
        }

        _log.Info("this node has not joined the Akka cluster yet, and starts over: {0}", _doubt);
        var lease = _setup.Fence.Lease;
        _setup.Fence.Open();
        (_policy, _joined) = (new MembershipPolicy(_self with { Attempt = ++_attempts }), default);
        Ask(GiveBackAsync(lease));
    }

    private static async Task<Written> GiveBackAsync(IClusterLease? lease)
    {
        if (lease is not null)
        {
            await lease.DisposeAsync().ConfigureAwait(false);
        }

        return new Written(0);
    }

    private void Remove(IReadOnlyList<AkkaMember> members)
    {
        foreach (var member in members)
        {
            var address = AddressOf(member.Address);
            if (_quarantined.Add(member.Uid))
            {
                _log.Info("Akka cluster node {0} has stopped and is removed", member.Address);

                // Otherwise the failure detector would have to notice first.
                ((IRemoteActorRefProvider)((ExtendedActorSystem)Context.System).Provider).Quarantine(address, member.Uid);
            }

            _cluster.Down(address);
        }
    }

    private void Leave(string reason)
    {
        if (_state == State.Leaving)
        {
            return;
        }

        if (CoordinatedShutdown.Get(Context.System).ShutdownReason is not null)
        {
            _state = State.Leaving;                            // a graceful shutdown is running, and the others removed it first
            _setup.Fence.Close();
            return;
        }

        _log.Warning(
            "this node's actors in the Akka cluster are stopped: {0}{1}", reason,
            _setup.IsApplication ? ". This process ends with exit code 1, and joins again when it is restarted" : "");
        Stop(reason);
    }

    private void Stop(string reason)
    {
        _state = State.Leaving;
        _setup.Fence.Close();
        _setup.Left.TrySetResult(reason);

        // Skips the graceful phases, which take time and need actors that still handle messages.
        _ = CoordinatedShutdown.Get(Context.System).Run(OutOfCluster.Instance, CoordinatedShutdown.PhaseActorSystemTerminate);
    }

    /// <summary>Logs once why the node cannot join.</summary>
    private void Explain(string? obstacle)
    {
        if (obstacle is not null && obstacle != _obstacle)
        {
            _log.Error("this node cannot join the Akka cluster: {0}", obstacle);
        }

        _obstacle = obstacle;
    }

    private List<AkkaMember> Members() =>
        [.. _cluster.State.Members.Select(member =>
            new AkkaMember(
                NameOf(member.Address), member.UniqueAddress.Uid,
                member.Address == _cluster.SelfAddress || _cluster.FailureDetector.IsAvailable(member.Address)))];

    private Address AddressOf(string name)
    {
        var port = name.LastIndexOf(':');
        return new Address(
            _cluster.SelfAddress.Protocol, _cluster.SelfAddress.System, name[..port], int.Parse(name.AsSpan(port + 1), CultureInfo.InvariantCulture));
    }

    private static string NameOf(Address address) => $"{address.Host}:{address.Port}";

    /// <summary>The answer to a write.</summary>
    /// <param name="Revision">The revision at which this node entered; 0 when it did not, or had before.</param>
    private sealed record Written(long Revision);

    /// <summary>The shutdown reason. With Akka's reason for a downed node, Akka.Hosting would set its own exit code.</summary>
    private sealed class OutOfCluster : CoordinatedShutdown.Reason
    {
        public static readonly OutOfCluster Instance = new();

        public override int ExitCode => 1;
    }

    private sealed record Tick
    {
        public static readonly Tick Instance = new();
    }
}
