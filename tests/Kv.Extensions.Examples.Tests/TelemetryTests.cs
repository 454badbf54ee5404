using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Akka.Cluster.Hosting;
using Kv.Client;
using Kv.Client.Akka;
using Kv.Client.Testing;
using Kv.Testing;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Collects telemetry with OpenTelemetry's SDK, as the manual sets it up. The other tests of the process add to it, so names are unique.</summary>
public sealed class TelemetryTests : IDisposable
{
    private readonly ConcurrentDictionary<string, bool> _lines = new();
    private readonly MeterProvider _meters;
    private readonly TracerProvider _tracers;

    public TelemetryTests()
    {
        _meters = Sdk.CreateMeterProviderBuilder().AddMeter("Kv.*").AddReader(new BaseExportingMetricReader(new MetricLines(_lines))).Build();
        _tracers = Sdk.CreateTracerProviderBuilder().AddSource("Kv.*").AddProcessor(new SpanLines(_lines)).Build();
    }

    public void Dispose()
    {
        _meters.Dispose();
        _tracers.Dispose();
    }

    [Fact]
    public async Task Joined_nodes_report_membership_suspensions_evictions_and_the_journal()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions
        {
            Nodes = 2,
            SystemName = "observed",
            DownAfter = TimeSpan.FromMinutes(5),
            ConfigureAkka = static (akka, _) => akka.WithClustering(),
        });
        await Orders.PersistAsync(cluster.Nodes[0].System, "joined-anna", "tea");
        await ExpectAsync("members akka.system=observed status=Up: 2", "cluster join akka.system=observed", "journal write akka.persistence.id=joined-anna");

        cluster.Partition(cluster.Nodes);
        await ExpectAsync("cluster.suspended akka.system=observed: 1", "cluster.suspensions akka.system=observed: [1-9]");
        cluster.Heal();
        await ExpectAsync("suspension.duration akka.system=observed: [1-9]", "cluster suspension akka.system=observed");

        await cluster.Nodes[1].KillAsync();
        await ExpectAsync("cluster.evictions akka.system=observed: 1", "cluster eviction akka.system=observed.*refuses connections");
    }

    [Fact]
    public async Task An_embedded_node_reports_its_journal_and_a_failing_projection()
    {
        await using var node = await TestHost.StartAsync(static akka => new TestMember().AddTo(akka).WithKvProjection(
            "observed", Orders.Tag, static (envelope, _) => envelope.Event is Ordered("jam") ? throw new IOException("no jam") : Task.CompletedTask));
        await Orders.PersistAsync(node.System, "embedded-anna", "tea");
        await ExpectAsync("projection.events projection=observed: 1", "projection.lag projection=observed: 0", "projection batch projection=observed");

        await Orders.PersistAsync(node.System, "embedded-anna", "jam");
        await Orders.PersistAsync(node.System, "embedded-ben", new string('x', 2 << 20));
        await ExpectAsync(
            "projection.failures projection=observed: [1-9]", "projection.lag projection=observed: [1-9]", "kv.member.watch.lag: [1-9]",
            "journal.duration operation=write: [1-9]", "journal.failures error.type=TooLarge operation=write: [1-9]",
            "journal write akka.persistence.id=embedded-anna");
    }

    [Theory]
    [InlineData("unreadable", "17")]
    [InlineData("unowned", """{"version":2,"tag":"order","offset":0,"projection":2}""")]
    public async Task A_projection_that_handles_nothing_reports_its_oldest_event_and_starts_no_trace(string name, string offset)
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        await using var writer = await TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url));
        await kv.PutAsync($"akka/projections/{name}/offset", offset);
        await Orders.PersistAsync(writer.System, "anna", "tea");
        var traced = 0;
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "Kv.Client",
            ActivityStarted = call => traced += Equals(call.GetTagItem("server.port"), new Uri(server.Url).Port) ? 1 : 0,
        };
        ActivitySource.AddActivityListener(listener);

        await using var node = await TestHost.StartAsync(akka => akka
            .WithKvPersistence(server.Url).WithKvProjection(name, Orders.Tag, ProjectionTests.CountAsync));
        await ExpectAsync($"projection.lag projection={name}: [1-9]");
        Assert.Equal(0, traced);
        await kv.GetAsync("a");
        Assert.Equal(1, traced);
    }

    [Fact]
    public async Task A_projection_whose_reader_hangs_lags()
    {
        await using var server = await KvTestServer.StartAsync();
        await using var writer = await TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url));
        var release = new TaskCompletionSource();
        var calls = 0;
        var options = new KvProjectionOptions { Name = "hung", Tag = Orders.Tag, OnReset = _ => Task.CompletedTask, LoadOffset = _ => LoadAsync() };
        await using var node = await TestHost.StartAsync(akka => akka
            .WithKvPersistence(server.Url).WithKvBatchProjection(options, static (_, _) => Task.CompletedTask));

        // The second call is the check of an idle projection, which reads no event until it has returned.
        await Eventually.HoldsAsync(() => calls == 2);
        await Orders.PersistAsync(writer.System, "anna", "tea");

        await ExpectAsync("projection.lag projection=hung: [1-9]");
        release.SetResult();

        async Task<string> LoadAsync()
        {
            await (++calls == 2 ? release.Task : Task.CompletedTask);
            return "";
        }
    }

    [Fact]
    public async Task A_watch_whose_reader_is_stuck_lags()
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        await kv.PutAsync("a", "1");
        await using var changes = kv.WatchAsync("a", new KvWatchOptions { FromRevision = 1 }).GetAsyncEnumerator();
        Assert.True(await changes.MoveNextAsync());
        await ExpectAsync("kv.client.watch.lag: [1-9]");
    }

    private async Task ExpectAsync(params string[] patterns)
    {
        await Eventually.ReturnsAsync(() => Task.FromResult(Missing()), static missing => missing.Length == 0);

        string Missing()
        {
            _meters.ForceFlush();
            return string.Join('\n', patterns.Where(pattern => !_lines.Keys.Any(line => Regex.IsMatch(line, pattern))));
        }
    }

    /// <summary>Records <c>NAME TAGS: VALUE</c>, with whole numbers, and the count of a histogram.</summary>
    private sealed class MetricLines(ConcurrentDictionary<string, bool> lines) : BaseExporter<Metric>
    {
        public override ExportResult Export(in Batch<Metric> batch)
        {
            foreach (var metric in batch)
            {
                foreach (var point in metric.GetMetricPoints())
                {
                    var name = metric.Name;
                    foreach (var tag in point.Tags)
                    {
                        name += $" {tag.Key}={tag.Value}";
                    }

                    lines[$"{name}: {ValueOf(metric.MetricType, point)}"] = true;
                }
            }

            return ExportResult.Success;
        }

        private static long ValueOf(MetricType type, MetricPoint point) => type switch
        {
            MetricType.LongSum => point.GetSumLong(),
            MetricType.LongGauge => point.GetGaugeLastValueLong(),
            MetricType.DoubleGauge => (long)point.GetGaugeLastValueDouble(),
            _ => point.GetHistogramCount(),
        };
    }

    private sealed class SpanLines(ConcurrentDictionary<string, bool> lines) : BaseProcessor<Activity>
    {
        public override void OnEnd(Activity data) => lines[data.DisplayName + string.Concat(data.Tags.Select(static tag => $" {tag.Key}={tag.Value}"))] = true;
    }
}
