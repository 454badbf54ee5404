using Kv.Actors.Dispatch;
using Xunit;

namespace Kv.Actors.Tests.Dispatch;

/// <summary>Tests which actors count as busy.</summary>
public sealed class ActorLoadTests
{
    private static TimeSpan Ms(double milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    [Theory]
    [InlineData(1, 1, 0, true)]                                // never idle
    [InlineData(1, 20, 0, true)]                               // the same on a crowded machine
    [InlineData(1, 1, 1, true)]                                // half of a processor
    [InlineData(1, 1, 2, false)]                               // a third
    [InlineData(0.01, 1, 0, false)]                            // blocks
    public void An_actor_is_busy_when_it_needs_more_than_a_third_of_a_processor(double computed, double took, double idle, bool isBusy)
    {
        var load = default(ActorLoad);
        for (var turn = 0; turn < 10_000; turn++)
        {
            load.Ran(Ms(computed), Ms(took));
            load.Idled(Ms(idle));
        }

        Assert.Equal(isBusy, load.IsBusy);
    }

    [Fact]
    public void A_burst_of_50_ms_makes_no_actor_busy()
    {
        Assert.False(After(turns: 50).IsBusy);
        Assert.True(After(turns: 52).IsBusy);
    }

    [Fact]
    public void A_short_pause_ends_the_busy_state_however_long_it_lasted()
    {
        var load = After(turns: 100_000);
        load.Idled(Ms(2));
        Assert.False(load.IsBusy);
    }

    [Theory]
    [InlineData(0, 0)]                                         // it feeds itself, or works through a batch
    [InlineData(20, 40)]                                       // a tenth of a processor would do
    [InlineData(100, 0)]                                       // it has too much to do
    public void An_actor_that_falls_behind_only_because_it_is_throttled_may_catch_up(double arrived, int freeTurns)
    {
        var load = After(turns: 100);
        load.Waited(Ms(200), Ms(arrived));
        var turns = 0;
        for (; !load.IsBusy; turns++)
        {
            load.Ran(Ms(1), Ms(1));
        }

        Assert.Equal(freeTurns, turns);
    }

    private static ActorLoad After(int turns)
    {
        var load = default(ActorLoad);
        for (var turn = 0; turn < turns; turn++)
        {
            load.Ran(Ms(1), Ms(1));
        }

        return load;
    }
}
