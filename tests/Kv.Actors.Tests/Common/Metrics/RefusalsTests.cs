using Kv.Actors.Metrics;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Metrics;

public sealed class RefusalsTests
{
    [Fact]
    public void Every_refusal_is_counted_and_each_limit_is_logged_once_a_minute_with_the_client_as_text()
    {
        var metrics = new NodeMetrics(new MetricsRegistry());
        var clock = new FakeTimeProvider();
        List<string> lines = [];
        var refusals = new Refusals(metrics, clock, lines.Add);

        refusals.Report("leases", "a.setting", "first\nuser");
        refusals.Report("leases", "a.setting", "second");
        refusals.Report("streams", "b.setting", "third");
        clock.Advance(TimeSpan.FromMinutes(1));
        refusals.Report("leases", "a.setting", "fourth");

        Assert.Equal(3, metrics.LimitRefusals.With("leases").Value);
        Assert.Equal(
            [
                """refused client "first\nuser" at the limit of leases, which is set by a.setting; refusals since the last such line: 1""",
                """refused client "third" at the limit of streams, which is set by b.setting; refusals since the last such line: 1""",
                """refused client "fourth" at the limit of leases, which is set by a.setting; refusals since the last such line: 2""",
            ],
            lines);
    }
}
