using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Metrics;
using Kv.Gateway.Audit;
using Kv.Gateway.Config;
using Kv.Gateway.Grpc;
using Microsoft.Extensions.Logging.Abstractions;
using static Kv.Gateway.Tests.Reference.ReferencePage;

namespace Kv.Gateway.Tests.Reference;

/// <summary>Generates <c>docs/reference/metrics.md</c> from the metrics that a member registers.</summary>
internal static class MetricsPage
{
    private const string Introduction = """
        Each member serves these metrics in Prometheus's text format at `/metrics`, on its client URLs and on `--listen-metrics-urls`. Names
        that begin with `kvactors_` or `dotnet_` are specific to KvActors. The others have etcd's names, so that dashboards and alerts for
        etcd keep working. A metric with labels may have no series until its first event.
        [Monitoring](../operating/monitoring.md) describes the dashboard and the alerts.
        """;

    /// <summary>The sections of the page. A metric belongs to the section with the longest prefix of its name.</summary>
    private static readonly (string Title, string[] Prefixes)[] _sections =
    [
        ("KvActors", ["kvactors_"]),
        ("Server and consensus", ["etcd_server_", "etcd_cluster_"]),
        ("Store", ["etcd_mvcc_"]),
        ("Disk", ["etcd_disk_", "etcd_snap_"]),
        ("Network", ["etcd_network_"]),
        ("gRPC", ["grpc_", "etcd_grpc_"]),
        ("Debugging", ["etcd_debugging_"]),
        ("Process and runtime", [""]),
        ("Equivalents of Go's runtime metrics", ["go_"]),
    ];

    /// <summary>Returns every metric, with the flag that enables it; the flag is null for a metric that is always registered.</summary>
    public static List<(MetricFamily Metric, string? Flag)> Registered()
    {
        var always = Register(static metrics => _ = new GrpcMetrics(metrics, extensive: false, static () => []));
        (string Flag, Action<NodeMetrics> Register)[] optional =
        [
            ("--metrics=extensive", static metrics => _ = new GrpcMetrics(metrics, extensive: true, static () => [])),
            ("--audit-log-path", OpenAuditLog),
            ("--enable-zookeeper", static metrics => _ = new ConnectionMetrics(metrics.Registry)),
        ];
        return
        [
            .. always.Select(static metric => (metric, (string?)null)),
            .. optional.SelectMany(feature => Register(feature.Register)
                .ExceptBy(always.Select(static metric => metric.Name), static metric => metric.Name)
                .Select(metric => (metric, (string?)feature.Flag))),
        ];
    }

    public static string Generate()
    {
        var metrics = Registered().OrderBy(static row => row.Metric.Name, StringComparer.Ordinal).ToLookup(static row => SectionOf(row.Metric.Name));
        var page = new ReferencePage("Metrics", Introduction, "the metrics that the code registers, most of them in `Kv.Actors/Common/Metrics`");
        page.Contents(_sections.Select(static section => section.Title));
        foreach (var (title, _) in _sections)
        {
            page.Section(title);
            page.Table(["Metric", "Type", "Labels", "Description"], metrics[title].Select(static row => new[]
            {
                Code(row.Metric.Name),
                row.Metric.Kind.ToString().ToLowerInvariant(),
                string.Join(", ", row.Metric.Labels.Select(Code)),
                Prose(row.Metric.Help) + (row.Flag is null ? "" : $" Only with {Code(row.Flag)}."),
            }));
        }

        return page.ToString();
    }

    private static string SectionOf(string name) => _sections
        .SelectMany(static section => section.Prefixes, static (section, prefix) => (section.Title, Prefix: prefix))
        .Where(section => name.StartsWith(section.Prefix, StringComparison.Ordinal))
        .MaxBy(static section => section.Prefix.Length).Title;

    private static List<MetricFamily> Register(Action<NodeMetrics> feature)
    {
        var metrics = new NodeMetrics(new MetricsRegistry());
        feature(metrics);
        return [.. metrics.Registry.Families];
    }

    private static void OpenAuditLog(NodeMetrics metrics)
    {
        var file = Path.GetTempFileName();
        AuditLog.Open(new AuditOptions(file, Rotation: null), metrics, NullLogger.Instance).Dispose();
        File.Delete(file);
    }
}
