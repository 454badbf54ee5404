using Kv.Actors.Metrics;
using Body = Kv.Actors.Protos.Internal.InternalRaftRequest.BodyOneofCase;

namespace Kv.Actors.Replication;

/// <summary>Records how long requests take to apply, by operation and success. The series are looked up once, so recording costs an array index.</summary>
internal sealed class ApplyDurationMetrics(NodeMetrics metrics)
{
    private static readonly int _slots = (int)Enum.GetValues<Body>().Max() + 1;
    private readonly Histogram?[] _succeeded = new Histogram?[_slots];
    private readonly Histogram?[] _failed = new Histogram?[_slots];

    /// <summary>Records one applied request.</summary>
    public void Record(Body body, bool success, TimeSpan took)
    {
        ref var series = ref (success ? _succeeded : _failed)[(int)body];
        series ??= metrics.ApplyDuration.With("v3", NameOf(body), success ? "true" : "false");
        series.Record(took);
    }

    /// <summary>Returns the operation's name in etcd's metrics.</summary>
    private static string NameOf(Body body) => body == Body.MemberAttributes ? "ClusterMemberAttrSet" : body.ToString();
}
