using Kv.Actors.Metrics;
using Kv.Gateway.Diagnosis;
using Kv.Gateway.Tests.Config;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Kv.Gateway.Tests.Diagnosis;

public sealed class MetricsHistoryTests(NodeHost host) : IClassFixture<NodeHost>
{
    private readonly OvertakenClock _stall = new();
    private long _calls;

    [Fact]
    public void A_late_tick_that_overlaps_the_next_gives_no_negative_rate()
    {
        using var context = new ProtocolContext(
            Configured.Options(""), () => host.Node, new NodeMetrics(new MetricsRegistry()), NullLoggerFactory.Instance, NullLogger.Instance,
            CancellationToken.None);
        var history = new MetricsHistory(context, CountCalls);
        history.Take();

        _stall.Overtake(stalled: history.Take, TimeSpan.Zero, later: history.Take);

        Assert.All(history.Copy().Reads.TakeLast(2), static rate => Assert.True(rate > 0, $"{rate} reads a second"));
    }

    private long CountCalls(string path)
    {
        _stall.GetTimestamp();
        return Interlocked.Increment(ref _calls);
    }
}
