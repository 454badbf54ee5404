using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Cluster;
using Kv.Actors.Clustering;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Kv.Hosting;

/// <summary>The metrics and activities of one node's membership in the Akka cluster.</summary>
internal sealed class ClusterTelemetry(ActorSystem system, MembershipPolicyActorSetup policy) : IMembershipObserver
{
    private const string Name = "Kv.Akka.Cluster";

    private static readonly ConcurrentDictionary<ActorSystem, ClusterTelemetry> _nodes = new();
    private static readonly ActivitySource _source = new(Name);
    private static readonly Meter _meter = CreateMeter();

    private static readonly Counter<long> _suspensions = _meter.CreateCounter<long>(
        "kv.akka.cluster.suspensions", "{suspension}", "Times that this node's actors were suspended.");

    private static readonly Counter<long> _evictions = _meter.CreateCounter<long>(
        "kv.akka.cluster.evictions", "{node}", "Other nodes that this node has evicted.");

    private static readonly Histogram<double> _suspensionDuration = _meter.CreateHistogram(
        "kv.akka.cluster.suspension.duration", "s", "Duration of the suspensions after which this node has resumed.",
        advice: new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.1, 0.5, 1, 2.5, 5, 10, 20, 60, 300] });

    private readonly AkkaCluster _cluster = AkkaCluster.Get(system);
    private readonly KeyValuePair<string, object?> _system = new("akka.system", system.Name);

    /// <summary>Observes a node until its actor system ends.</summary>
    public static ClusterTelemetry Start(ActorSystem system, MembershipPolicyActorSetup policy)
    {
        var node = new ClusterTelemetry(system, policy);
        _nodes[system] = node;
        _ = system.WhenTerminated.ContinueWith(ended => _nodes.TryRemove(system, out _), TaskScheduler.Default);

        // A counter must exist before its first increase, or a rate misses it.
        _suspensions.Add(0, node._system);
        _evictions.Add(0, node._system);
        var started = policy.Clock.GetTimestamp();
        node._cluster.RegisterOnMemberUp(() => node.Trace("cluster join", policy.Clock.GetElapsedTime(started))?.Dispose());
        return node;
    }

    /// <inheritdoc/>
    public void Suspended() => _suspensions.Add(1, _system);

    /// <inheritdoc/>
    public void Resumed(TimeSpan suspension)
    {
        _suspensionDuration.Record(suspension.TotalSeconds, _system);
        Trace("cluster suspension", suspension)?.Dispose();
    }

    /// <inheritdoc/>
    public void Evicted(string address, string reason)
    {
        _evictions.Add(1, _system);
        using var activity = Trace("cluster eviction", TimeSpan.Zero);
        activity?.SetTag("akka.evicted.address", address).SetTag("akka.evicted.reason", reason);
    }

    private static Meter CreateMeter()
    {
        var meter = new Meter(Name);
        meter.CreateObservableGauge(
            "kv.akka.cluster.members", static () => _nodes.Values.SelectMany(static node => node.CountMembers()), "{node}",
            "Members of the Akka cluster as this node sees them, by status.");
        meter.CreateObservableGauge(
            "kv.akka.cluster.unreachable", static () => _nodes.Values.Select(static node => node.CountUnreachable()), "{node}",
            "Members that are marked as unreachable.");
        meter.CreateObservableGauge(
            "kv.akka.cluster.suspended", static () => _nodes.Values.Select(static node => node.IsSuspended()), unit: null,
            "1 while this node's actors are suspended.");
        return meter;
    }

    private IEnumerable<Measurement<int>> CountMembers()
    {
        var members = _cluster.State.Members;
        foreach (var status in Enum.GetValues<MemberStatus>().Where(static status => status != MemberStatus.Removed))
        {
            yield return new Measurement<int>(members.Count(member => member.Status == status), _system, new("status", status.ToString()));
        }
    }

    private Measurement<int> CountUnreachable() => new(_cluster.State.Unreachable.Count, _system);

    private Measurement<int> IsSuspended() => new(policy.Fence.IsOpen ? 0 : 1, _system);

    /// <summary>Starts the activity of something that has just ended.</summary>
    private Activity? Trace(string name, TimeSpan duration) =>
        _source.StartActivity(name, ActivityKind.Internal, default(ActivityContext), [_system], startTime: policy.Clock.GetUtcNow() - duration);
}
