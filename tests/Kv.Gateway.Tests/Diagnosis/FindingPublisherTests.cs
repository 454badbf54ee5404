using System.Text;
using Kv.Actors.Metrics;
using Kv.Gateway.Config;
using Kv.Gateway.Diagnosis;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Logging;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Diagnosis;

public sealed class FindingPublisherTests
{
    [Fact]
    public void A_finding_is_in_the_metric_at_once_and_in_the_log_once_after_a_minute()
    {
        var clock = new FakeTimeProvider();
        var metrics = new NodeMetrics(new MetricsRegistry());
        using var output = new MemoryStream();
        using var sink = new LogSink(KvLogLevel.Info, LogFormat.Json, clock, output);
        using var logs = new KvLoggerProvider(sink);
        var publisher = new FindingPublisher(metrics, logs.CreateLogger("test"), clock);
        var lasting = new Finding("lasting", Severity.Warning, "", "") { Member = "b" };

        publisher.Publish([lasting, lasting with { Id = "brief" }]);
        Assert.Contains("""kvactors_finding{id="brief",member="b",tenant=""} 1""", MetricsText.Write(metrics.Registry), StringComparison.Ordinal);
        clock.Advance(TimeSpan.FromMinutes(1));
        publisher.Publish([lasting]);
        publisher.Publish([lasting with { Value = 2 }]);
        publisher.Publish([]);

        sink.Flush();
        Assert.Matches("^.*warn.*cluster finding.*lasting.*\n.*info.*cluster finding ended.*lasting.*\n$", Encoding.UTF8.GetString(output.ToArray()));
        Assert.Empty(metrics.Findings.Read());
    }
}
