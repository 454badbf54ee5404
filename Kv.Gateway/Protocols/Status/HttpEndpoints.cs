using System.Text;
using System.Text.Json;
using Kv.Actors.Metrics;
using Kv.Gateway.Config;

namespace Kv.Gateway.Http;

/// <summary>The status pages: health, version, metrics and variables.</summary>
internal static class HttpEndpoints
{
    public const string VariablesPath = "/debug/vars";

    /// <summary>Returns the pages of the client port.</summary>
    /// <param name="log">For failed health checks.</param>
    /// <param name="isAdmin">Whether the sender of a request gets the command line, and the metrics that name tenants.</param>
    public static HttpRoute[] ClientPages(INodeProbe probe, NodeMetrics metrics, ILogger log, Func<HttpContext, ValueTask<bool>> isAdmin) =>
        [.. Monitoring(probe, metrics, log, isAdmin), new("/version", Version(probe)), new(VariablesPath, context => Variables(context, isAdmin))];

    /// <summary>Returns the pages for metrics and health.</summary>
    /// <param name="seesTenants">Whether the sender of a request gets the metrics that name tenants.</param>
    public static HttpRoute[] Monitoring(INodeProbe probe, NodeMetrics metrics, ILogger log, Func<HttpContext, ValueTask<bool>> seesTenants)
    {
        var health = new HealthEndpoints(probe, metrics, log);
        var (complete, withoutTenants) = (TextOf(namesTenants: true), TextOf(namesTenants: false));
        return [new("/metrics", MetricsAsync), new("/health", health.Health), new("/livez/**", health.Live), new("/readyz/**", health.Ready)];

        CachedResult<byte[]> TextOf(bool namesTenants) =>
            new(() => Task.FromResult(Encoding.UTF8.GetBytes(MetricsText.Write(metrics.Registry, namesTenants))), TimeSpan.Zero, TimeProvider.System);

        async Task MetricsAsync(HttpContext context)
        {
            var text = await seesTenants(context).ConfigureAwait(false) ? complete : withoutTenants;
            await MetricsPage(context, metrics, text).ConfigureAwait(false);
        }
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
    private static async Task Variables(HttpContext context, Func<HttpContext, ValueTask<bool>> isAdmin)
    {
        if (!TextResponses.IsGet(context, out var refusal))
        {
            await refusal;
            return;
        }

        if (!await isAdmin(context).ConfigureAwait(false))
        {
            const string Text = "This page shows the command line, so it needs the token or the certificate of a user with the role root.\n";
            await TextResponses.Write(context, StatusCodes.Status401Unauthorized, TextResponses.Text, Text, noSniff: true).ConfigureAwait(false);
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
