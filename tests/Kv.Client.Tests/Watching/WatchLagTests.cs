using System.Diagnostics.Metrics;
using Kv.Client.Watching;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Client.Tests.Watching;

public sealed class WatchLagTests
{
    [Fact]
    public void The_transfer_of_the_next_response_does_not_count_as_catching_up()
    {
        using var listener = new MeterListener { InstrumentPublished = static (instrument, own) => own.EnableMeasurementEvents(instrument) };
        listener.Start();
        var clock = new FakeTimeProvider();
        using var lag = new WatchLag(clock);
        for (var response = 0; response < 10; response++)
        {
            lag.EndWait();
            clock.Advance(TimeSpan.FromMilliseconds(2490));
            lag.BeginWait();
            clock.Advance(TimeSpan.FromMilliseconds(10));
        }

        Assert.Equal(25, lag.Seconds);
        clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(0, lag.Seconds);
    }
}
