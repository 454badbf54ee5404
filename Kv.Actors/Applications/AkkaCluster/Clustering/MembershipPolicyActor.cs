using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;
using Kv.Actors.Model;
using Kv.Actors.Remoting;

namespace Kv.Actors.Clustering;

/// <summary>
/// Runs the node's <see cref="StoreMembership"/>, and carries out its decisions in Akka.Cluster: joins, removes other nodes, and stops the actor system.
/// </summary>
/// <remarks>It polls ten times a second, because reading the store's state is cheap.</remarks>
internal sealed class MembershipPolicyActor : UntypedActor, IWithTimers
{
    /// <summary>A dedicated thread, so that no other actor delays the renewal of the lease.</summary>
    public const string Dispatcher = "kv.judge-dispatcher";

    private const string Downed = "another node has downed it";

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(100);

    /// <summary>Time after which an attempt to join is repeated, through another node if there is one.</summary>
    private static readonly TimeSpan _joinAgain = TimeSpan.FromSeconds(2);

    private readonly Cluster _cluster;
    private readonly MembershipPolicyActorSetup _setup;
    private readonly ClusterNode _self;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HashSet<int> _quarantined = [];
    private readonly JoinDiagnosis _diagnosis;
    private IClusterStore _store = null!;                       // set before the first tick
    private StoreMembership _membership = null!;                // set before the first tick
    private State _state;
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
        var transport = Context.System.Settings.Setup.Get<AkkaTransportSetup>();
        _diagnosis = new JoinDiagnosis(_self, address => transport.HasValue ? transport.Value.FailureOf(address) : null);
    }

    private enum State
    {
        /// <summary>The actor follows the store.</summary>
        Running,

        /// <summary>The actor has asked Akka whether the cancelled attempt to join had succeeded.</summary>
        Withdrawing,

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

        // On a node that is downed, Akka.Cluster stops its actors, including this one, before it begins the shutdown.
        var shutdown = CoordinatedShutdown.Get(Context.System).ShutdownReason;
        if (_cluster.IsTerminated && shutdown is null or CoordinatedShutdown.ClusterDowningReason)
        {
            Leave(WithCause(Downed));
        }

        base.PostStop();
    }

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case IClusterStore store:
                var self = Self;
                _store = store;
                _membership = new StoreMembership(_self with { Timeouts = _setup.Timeouts }, _setup, store, _log, () => self.Tell(Tick.Instance));
                Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, TimeSpan.Zero, _interval);
                break;
            case Tick:
                Decide();
                break;
            case ClusterEvent.CurrentClusterState { Members.Count: 0 }:
                RestartJoin();
                break;
            case ClusterEvent.CurrentClusterState:
                Leave(_doubt);                                  // it has already joined, and other nodes may depend on it
                break;
            case ThisActorSystemQuarantinedEvent quarantined:
                Leave(WithCause($"{NameOf(quarantined.RemoteAddress)} has quarantined it"));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Decide()
    {
        if (_state != State.Running)
        {
            return;
        }

        var shutdown = CoordinatedShutdown.Get(Context.System).ShutdownReason;
        if (shutdown is CoordinatedShutdown.ClusterDowningReason)
        {
            Leave(WithCause(Downed));
            return;
        }

        var isLeaving = shutdown is not null || _cluster.State.Members.Any(member =>
            member.UniqueAddress == _cluster.SelfUniqueAddress && member.Status is MemberStatus.Leaving or MemberStatus.Exiting or MemberStatus.Down);
        switch (_membership.Tick(Members(), isLeaving))
        {
            case PolicyStep.Wait { IsOwnMistake: true } wait when _setup.IsApplication:
                Explain(wait.Obstacle);
                Stop($"this node cannot join the Akka cluster: {wait.Obstacle}");
                break;
            case PolicyStep.Wait wait:
                Explain(wait.Obstacle ?? _diagnosis.WhyAddressIsTaken(_store.Current, MonotonicTime.Now(_setup.Clock)));
                break;
            case PolicyStep.RestartJoin restart:
                Withdraw(restart.Reason);
                break;
            case PolicyStep.Join join:
                Explain(_diagnosis.WhyUnanswered(join.Through, MonotonicTime.Now(_setup.Clock)));
                Join(join.Through);
                break;
            case PolicyStep.Down down:
                Remove(down.Members);
                break;
            case PolicyStep.Leave leave:
                Leave(WithCause(leave.Reason));
                break;
        }
    }

    /// <summary>Puts the cause of the node's suspension, if there is one, before the reason for leaving.</summary>
    private string WithCause(string reason) => _membership?.WhySuspended() is { } cause ? $"{cause}; {reason}" : reason;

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
        (_state, _doubt) = (State.Withdrawing, reason);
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
        _membership.RestartJoin();
        (_state, _joined) = (State.Running, default);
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

            // Akka downs whichever node has the address. A node that is down may be removed at any moment, and its successor admitted.
            var needsDowning = _cluster.State.Members.Any(known => known.UniqueAddress.Uid == member.Uid && known.Status != MemberStatus.Down);
            if (needsDowning)
            {
                _cluster.Down(address);
            }
        }
    }

    private void Leave(string reason)
    {
        if (_state == State.Leaving)
        {
            return;
        }

        if (CoordinatedShutdown.Get(Context.System).ShutdownReason is not (null or CoordinatedShutdown.ClusterDowningReason))
        {
            _state = State.Leaving;                            // a graceful shutdown is running
            _setup.Fence.Close();
            return;
        }

        var line = $"this node's actors in the Akka cluster are stopped: {reason}"
            + (_setup.IsApplication ? ". This process ends with exit code 1, and joins again when it is restarted" : "");
        _log.Warning("{0}", line);
        Stop(line);
    }

    private void Stop(string line)
    {
        _state = State.Leaving;
        _setup.Fence.Close();
        _setup.Left.TrySetResult(line);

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

        _obstacle = _setup.Obstacle = obstacle;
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
