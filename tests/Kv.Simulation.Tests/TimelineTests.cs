using Xunit;

namespace Kv.Simulation;

public sealed class TimelineTests
{
    /// <summary>A run looks at its conditions after each event, so a released event that vanished would change the history of a seed.</summary>
    [Fact]
    public void A_released_event_does_nothing_but_keeps_its_time_unless_it_was_cancelled()
    {
        var timeline = new Timeline();
        var owner = new object();
        var ran = new List<long>();
        Schedule(1, owner).Cancel();
        Schedule(2, owner);
        Schedule(3, new object());

        timeline.Release(owner);
        var visited = new List<long>();
        while (timeline.RunNext(until: 10))
        {
            visited.Add(timeline.Now);
        }

        Assert.Equal([2L, 3L], visited);
        Assert.Equal([3L], ran);

        Timeline.Scheduled Schedule(long ticks, object eventOwner)
        {
            var scheduled = timeline.At(ticks, () => ran.Add(ticks));
            scheduled.Owner = eventOwner;
            return scheduled;
        }
    }
}
