using System.Diagnostics;
using Kv.Actors.Metrics;

namespace Kv.Gateway.Grpc;

/// <summary>Records <c>etcd_server_request_duration_seconds</c> for one type of request. A series appears with its first request.</summary>
/// <param name="family">The metric.</param>
/// <param name="type">etcd's name of the type.</param>
internal sealed class RequestDuration(MetricFamily<Histogram> family, string type) : IRequestTimer
{
    private Histogram? _succeeded, _failed;

    /// <summary>Creates the recorder of a gRPC method; null if etcd does not time it, and for Txn, whose type depends on the request.</summary>
    public static RequestDuration? Of(MetricFamily<Histogram> family, string service, string method) =>
        TypeOf(service, method) is { } type ? new RequestDuration(family, type) : null;

    /// <summary>Records a request that began at a <see cref="Stopwatch"/> timestamp.</summary>
    public void Record(bool succeeded, long started) =>
        (succeeded ? _succeeded ??= family.With(type, "true") : _failed ??= family.With(type, "false")).RecordSince(started);

    private static string? TypeOf(string service, string method) => (service, method) switch
    {
        ("etcdserverpb.KV", "Compact") => "Compaction",
        ("etcdserverpb.KV", "Range" or "Put" or "DeleteRange") => method,
        ("etcdserverpb.Lease", "LeaseGrant" or "LeaseRevoke") => method,
        ("etcdserverpb.Maintenance", "Alarm") => method,
        ("etcdserverpb.Auth", _) => method.StartsWith("Auth", StringComparison.Ordinal) ? method : $"Auth{method}",
        _ => null,
    };
}
