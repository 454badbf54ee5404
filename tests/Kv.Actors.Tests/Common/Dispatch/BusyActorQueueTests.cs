using Kv.Actors.Dispatch;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Dispatch;

/// <summary>Tests when busy actors get their turns.</summary>
public sealed class BusyActorQueueTests
{
    private const int Milliseconds = 10_000;

    private static readonly TimeSpan _idleAfter = TimeSpan.FromMilliseconds(200);

    private static MonotonicTime At(int milliseconds) => new(milliseconds * 1_000_000L);

    [Fact]
    public void Actors_within_the_limit_never_wait() => Assert.Equal(4 * Milliseconds, Turns(limit: 15, actors: 4, requests: static _ => 2).Sum());

    [Fact]
    public void No_actor_waits_while_the_store_is_idle() => Assert.Equal(8 * Milliseconds, Turns(limit: 1, actors: 8, requests: static _ => 0).Sum());

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Actors_share_the_limit_equally_while_the_store_has_requests(int limit)
    {
        var turns = Turns(limit, actors: 8, requests: static now => now % 100 == 0 ? 1 : 0);
        Assert.Equal(limit * Milliseconds, turns.Sum());
        Assert.InRange(turns.Max() - turns.Min(), 0, 1);
    }

    [Fact]
    public void The_limit_is_lifted_when_the_store_has_been_idle_long_enough() =>
        Assert.Equal(200 + (8 * (Milliseconds - 200)), Turns(limit: 1, actors: 8, requests: static now => now == 0 ? 1 : 0).Sum());

    [Fact]
    public void No_actor_waits_for_more_than_a_second_behind_one_that_blocks()
    {
        var queue = new BusyActorQueue<string>(limit: 1, _idleAfter);
        queue.Add("blocks", At(0));
        queue.Add("waits", At(0));
        queue.RecordRequests(1, At(0));
        Assert.True(queue.TryBegin(At(0), out _));

        queue.RecordRequests(2, At(999));
        Assert.False(queue.TryBegin(At(999), out _));
        Assert.True(queue.TryBegin(At(1000), out var next));
        Assert.Equal("waits", next);
    }

    /// <summary>Counts each actor's turns of one millisecond. Every actor always wants another turn.</summary>
    /// <param name="requests">Returns the number of requests in a given millisecond.</param>
    private static int[] Turns(int limit, int actors, Func<int, int> requests)
    {
        var (queue, turns, served) = (new BusyActorQueue<int>(limit, _idleAfter), new int[actors], 0L);
        var running = new List<int>();
        for (var actor = 0; actor < actors; actor++)
        {
            queue.Add(actor, At(0));
        }

        for (var now = 0; now < Milliseconds; now++)
        {
            queue.RecordRequests(served += requests(now), At(now));
            foreach (var actor in running)
            {
                queue.End();
                queue.Add(actor, At(now));
            }

            running.Clear();
            while (queue.TryBegin(At(now), out var next))
            {
                running.Add(next);
                turns[next]++;
            }
        }

        return turns;
    }
}
