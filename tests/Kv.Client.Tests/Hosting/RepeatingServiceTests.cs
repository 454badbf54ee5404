using System.Threading.Channels;
using Kv.Client.Hosting;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Client.Tests.Hosting;

public sealed class RepeatingServiceTests
{
    /// <summary>Without a back-off, a leader whose work returns or throws immediately would be re-elected every second.</summary>
    [Fact]
    public async Task Work_that_ends_too_soon_restarts_after_increasing_pauses()
    {
        var clock = new WatchedClock();
        using var service = new Ending(clock);
        await service.StartAsync(CancellationToken.None);
        foreach (var seconds in new[] { 1, 2, 4, 8, 16, 32, 60, 60 })
        {
            var pause = await clock.Pauses.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1));
            Assert.Equal(seconds, pause.TotalSeconds);
            clock.Advance(pause);
        }

        await service.StopAsync(CancellationToken.None);
    }

    [Fact]
    public void A_run_of_more_than_a_minute_resets_the_pause()
    {
        var pause = new GrowingPause(TimeSpan.FromSeconds(5));
        Assert.Equal([1, 2, 4, 5, 5], Enumerable.Range(0, 5).Select(_ => pause.After(TimeSpan.Zero).TotalSeconds));
        Assert.Equal(1, pause.After(TimeSpan.FromMinutes(2)).TotalSeconds);
        Assert.Equal(2, pause.After(TimeSpan.Zero).TotalSeconds);
    }

    private sealed class Ending(TimeProvider clock) : RepeatingService(clock)
    {
        private readonly GrowingPause _pause = new(TimeSpan.FromMinutes(1));
        private int _runs;

        protected override Task RunOnceAsync(CancellationToken stopping) =>
            _runs++ % 2 == 0 ? Task.CompletedTask : throw new InvalidOperationException("the work fails");

        protected override TimeSpan Ended(Exception? failure, TimeSpan lasted) => _pause.After(lasted);
    }

    private sealed class WatchedClock : FakeTimeProvider
    {
        public Channel<TimeSpan> Pauses { get; } = Channel.CreateUnbounded<TimeSpan>();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            Pauses.Writer.TryWrite(dueTime);
            return timer;
        }
    }
}
