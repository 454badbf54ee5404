using System.Text;
using System.Text.Json;
using Kv.Actors.Metrics;
using Kv.Gateway.Config;

namespace Kv.Gateway.Http;

/// <summary>Serves the HTTP pages of the client port: health, version, metrics, variables, and Go's 404 for everything else.</summary>
public static class HttpEndpoints
{
    /// <summary>Serves all pages of the client port, and a 404 for everything else.</summary>
    /// <param name="probe">The node.</param>
    /// <param name="metrics">The node's metrics.</param>
    /// <param name="log">For failed health checks.</param>
    public static RequestDelegate ClientPages(INodeProbe probe, NodeMetrics metrics, ILogger log) => ClientPages(probe, metrics, log, AnyoneAsync);

    /// <summary>Serves metrics, health and version, and a 404 for everything else.</summary>
    public static RequestDelegate Pages(INodeProbe probe, NodeMetrics metrics, ILogger log) => MetricsAnd(probe, metrics, log, AnyoneAsync, VersionOnly(probe));

    /// <summary>The pages of <c>--listen-metrics-urls</c>: metrics and health, and a 404 for everything else.</summary>
    public static RequestDelegate MetricsOnly(INodeProbe probe, NodeMetrics metrics, ILogger log) =>
        MetricsAnd(probe, metrics, log, AnyoneAsync, TextResponses.UnknownPath);

    /// <summary>Serves all pages of the client port, and a 404 for everything else.</summary>
    /// <param name="seesTenants">Whether the sender of a request gets the metrics that name tenants.</param>
    internal static RequestDelegate ClientPages(INodeProbe probe, NodeMetrics metrics, ILogger log, Func<HttpContext, ValueTask<bool>> seesTenants)
    {
        var pages = MetricsAnd(probe, metrics, log, seesTenants, VersionOnly(probe));
        return context => context.Request.Path.Value == "/debug/vars" ? Variables(context) : pages(context);
    }

    private static ValueTask<bool> AnyoneAsync(HttpContext context) => ValueTask.FromResult(true);

    private static RequestDelegate VersionOnly(INodeProbe probe)
    {
        var version = Version(probe);
        return context => context.Request.Path.Value == "/version" ? version(context) : TextResponses.UnknownPath(context);
    }

    /// <summary>Matches paths exactly, as Go does. ASP.NET Core routing would ignore case and a trailing slash.</summary>
    private static RequestDelegate MetricsAnd(
        INodeProbe probe, NodeMetrics metrics, ILogger log, Func<HttpContext, ValueTask<bool>> seesTenants, RequestDelegate others)
    {
        var health = new HealthEndpoints(probe, metrics, log);
        var (complete, withoutTenants) = (TextOf(namesTenants: true), TextOf(namesTenants: false));
        return context => context.Request.Path.Value switch
        {
            "/metrics" => MetricsAsync(context),
            "/health" => health.Health(context),
            { } path when IsUnder(path, "/livez") => health.Live(context),
            { } path when IsUnder(path, "/readyz") => health.Ready(context),
            _ => others(context),
        };

        CachedResult<byte[]> TextOf(bool namesTenants) =>
            new(() => Task.FromResult(Encoding.UTF8.GetBytes(MetricsText.Write(metrics.Registry, namesTenants))), TimeSpan.Zero, TimeProvider.System);

        async Task MetricsAsync(HttpContext context)
        {
            var text = await seesTenants(context).ConfigureAwait(false) ? complete : withoutTenants;
            await MetricsPage(context, metrics, text).ConfigureAwait(false);
        }

        static bool IsUnder(string path, string page) =>
            path.StartsWith(page, StringComparison.Ordinal) && (path.Length == page.Length || path[page.Length] == '/');
    }

    /// <summary>Serves the version page, on any port.</summary>
    public static RequestDelegate Version(INodeProbe probe) => context =>
    {
        if (!TextResponses.IsGet(context, out var refusal))
        {
            return refusal;
        }

        var cluster = probe.ClusterVersion;
        return TextResponses.Write(
            context, 200, "application/json",
            $"{{\"etcdserver\":\"{HelpFormatter.EtcdVersion}\",\"etcdcluster\":\"{cluster ?? "not_decided"}\","
                + $"\"storage\":\"{cluster ?? "unknown"}\",\"kvactors\":\"{HelpFormatter.OwnVersion}\"}}");
    };

    /// <summary>Serves the Prometheus metrics for any HTTP method, as etcd does.</summary>
    private static async Task MetricsPage(HttpContext context, NodeMetrics metrics, CachedResult<byte[]> text)
    {
        metrics.PagesInFlight.Add(1);
        try
        {
            await TextResponses.Write(context, 200, MetricsText.ContentType, await text.GetAsync());
            metrics.Pages.With("200").Add();
        }
        finally
        {
            metrics.PagesInFlight.Add(-1);
        }
    }

    /// <summary>Serves Go's expvar page with the values that exist in .NET: the command line, memory and the limit of open files.</summary>
    private static async Task Variables(HttpContext context)
    {
        if (!TextResponses.IsGet(context, out var refusal))
        {
            await refusal;
            return;
        }

        using var buffer = new MemoryStream();
        await using (var json = new Utf8JsonWriter(buffer, new JsonWriterOptions { Indented = true, NewLine = "\n" }))
        {
            json.WriteStartObject();
            json.WriteStartArray("cmdline");
            foreach (var argument in CommandLine.Conceal(Environment.GetCommandLineArgs()))
            {
                json.WriteStringValue(argument);
            }

            json.WriteEndArray();
            var limit = MetricsProcess.FileLimit();
            if (double.IsFinite(limit))
            {
                json.WriteNumber("file_descriptor_limit", limit);
            }

            var memory = GC.GetGCMemoryInfo();
            json.WriteStartObject("memstats");
            json.WriteNumber("HeapAlloc", GC.GetTotalMemory(false));
            json.WriteNumber("HeapSys", memory.TotalCommittedBytes);
            json.WriteNumber("TotalAlloc", GC.GetTotalAllocatedBytes());
            json.WriteNumber("NumGC", GC.CollectionCount(0));
            json.WriteNumber("PauseTotalNs", (long)GC.GetTotalPauseDuration().TotalNanoseconds);
            json.WriteEndObject();
            json.WriteEndObject();
        }

        await TextResponses.Write(context, 200, "application/json; charset=utf-8", Encoding.UTF8.GetString(buffer.ToArray()) + "\n");
    }
}
