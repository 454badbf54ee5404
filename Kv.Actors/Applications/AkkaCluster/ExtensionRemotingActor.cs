using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Remoting;
using Kv.Actors.State;

namespace Kv.Actors.AkkaCluster;

/// <summary>Joins the members' actor systems to one Akka cluster, for extensions, and reports systems that cannot be reached.</summary>
/// <remarks>
/// Raft does not depend on this cluster. If the settings name another transport and seed nodes, this actor only reports.
/// A system is downed only when it is unreachable and its member has been removed.
/// </remarks>
internal sealed class ExtensionRemotingActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly PublishedState _published;
    private readonly MemberSet _known;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Kv.Actors.Metrics.Gauge _unreachable;
    private readonly HashSet<Address> _lost = [];
    private bool _joining;

    /// <summary>Starts looking for the other members' systems.</summary>
    /// <param name="published">Holds the members.</param>
    /// <param name="known">The members to use until the log has been replayed.</param>
    /// <param name="metrics">Gets the number of systems that cannot be reached.</param>
    public ExtensionRemotingActor(PublishedState published, MemberSet known, Kv.Actors.Metrics.NodeMetrics metrics)
    {
        (_published, _known, _unreachable) = (published, known, metrics.Peers.Unreachable);
        Receive<Check>(_ => CheckNow());
        Receive<ClusterEvent.CurrentClusterState>(state =>
        {
            foreach (var member in state.Unreachable)
            {
                Lost(member);
            }
        });
        Receive<ClusterEvent.UnreachableMember>(lost => Lost(lost.Member));
        Receive<ClusterEvent.ReachableMember>(found => Found(found.Member));
        Receive<ClusterEvent.MemberUp>(up =>
        {
            if (up.Member.Address != _cluster.SelfAddress)
            {
                _log.Info("a member's actor system has joined the Akka cluster: {0}", up.Member.Address);
            }
        });
        Receive<ClusterEvent.MemberRemoved>(removed => Found(removed.Member));
        Receive<ClusterEvent.IMemberEvent>(_ => { });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        _cluster.Subscribe(Self, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
        Timers.StartPeriodicTimer(Check.Instance, Check.Instance, TimeSpan.Zero, CheckInterval);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _cluster.Unsubscribe(Self);
        base.PostStop();
    }

    private void CheckNow()
    {
        if (!_cluster.Settings.SeedNodes.IsEmpty)
        {
            return;                                            // the operator has configured seed nodes, which Akka joins by itself
        }

        var members = _published.Current.Members;
        var addresses = (members.Count > 0 ? members : _known).All
            .Select(AddressOf).OfType<Address>().ToList();
        if (!_joining && addresses.Contains(_cluster.SelfAddress))
        {
            // All members list the same first seed node, which bootstraps the Akka cluster if there is none.
            _joining = true;
            _cluster.JoinSeedNodes(addresses);
        }

        foreach (var gone in _lost.Where(address => members.Count > 0 && !addresses.Contains(address)).ToList())
        {
            _cluster.Down(gone);
        }
    }

    private void Lost(Member member)
    {
        if (_lost.Add(member.Address))
        {
            _log.Warning("a member's actor system is unreachable: {0}", member.Address);
        }

        _unreachable.Set(_lost.Count);
    }

    private void Found(Member member)
    {
        if (_lost.Remove(member.Address))
        {
            _log.Info("a member's actor system is reachable again, or was removed: {0}", member.Address);
        }

        _unreachable.Set(_lost.Count);
    }

    private Address? AddressOf(ClusterMember member) =>
        !member.PeerUrls.IsDefaultOrEmpty && Uri.TryCreate(member.PeerUrls[0], UriKind.Absolute, out var url) && url.Host.Length > 0
            ? new Address(AkkaTransport.Protocol, _cluster.SelfAddress.System, url.Host, url.Port)
            : null;

    private sealed record Check
    {
        public static readonly Check Instance = new();
    }
}
