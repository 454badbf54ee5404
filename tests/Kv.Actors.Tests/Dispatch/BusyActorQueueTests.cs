using Kv.Actors.Dispatch;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Dispatch;

/// <summary>Tests when busy actors get their turns.</summary>
public sealed class BusyActorQueueTests
{
    private static readonly TimeSpan _rest = TimeSpan.FromMilliseconds(200);

    private static MonotonicTime At(int milliseconds) => new(milliseconds * 1_000_000L);

    [Fact]
    public void Actors_that_are_in_nobodys_way_never_wait() =>
        Assert.Equal(8 * 10_000, Turns(processors: 2, actors: 8, requests: static _ => 2, preemptions: static _ => 0).Sum());

    [Fact]
    public void Nobody_waits_for_an_idle_store() =>
        Assert.Equal(8 * 10_000, Turns(processors: 2, actors: 8, requests: static _ => 0, preemptions: static _ => 1).Sum());

    [Fact]
    public void A_rare_preemption_on_a_large_machine_holds_nobody_back() =>
        Assert.Equal(4 * 10_000, Turns(processors: 16, actors: 4, requests: static _ => 2, preemptions: static now => now % 100 == 0 ? 1 : 0).Sum());

    [Fact]
    public void A_store_that_needs_every_processor_leaves_each_one_turn_for_each_rest_and_all_actors_share_them()
    {
        var turns = Turns(processors: 2, actors: 8, requests: static _ => 2, preemptions: static _ => 1);
        Assert.InRange(turns.Sum(), 100, 120);           // some of them before the requests were first counted
        Assert.InRange(turns.Max() - turns.Min(), 0, 1);
    }

    [Fact]
    public void A_store_with_300_requests_a_second_leaves_the_actors_one_processor_however_often_they_are_in_its_way() =>
        Assert.InRange(Turns(processors: 2, actors: 8, requests: static now => now % 10 < 3 ? 1 : 0, preemptions: static _ => 5).Sum(), 9_900, 10_100);

    [Fact]
    public void No_actor_waits_for_more_than_a_second() =>
        Assert.All(Turns(processors: 2, actors: 100, requests: static _ => 2, preemptions: static _ => 1), static turns => Assert.InRange(turns, 10, 11));

    [Theory]
    [InlineData(1, 1, 200)]
    [InlineData(1, 3, 600)]
    [InlineData(1, 100, 1000)]
    [InlineData(2, 7, 400)]                                    // a second of one processor, and the remainder of the other
    public void A_long_turn_is_followed_by_a_rest_for_each_preemption(int processors, int preemptions, int until)
    {
        var queue = new BusyActorQueue<string>(processors, _rest);
        queue.Add("a", At(0));
        Assert.True(queue.TryBegin(At(0), out _));
        queue.NoteRequests(1, At(0));
        queue.End(preemptions, At(0));
        queue.Add("a", At(100));
        queue.NoteRequests(10_000, At(until - 1));
        Assert.False(queue.TryBegin(At(until - 1), out _));
        Assert.True(queue.TryBegin(At(until), out _));
    }

    /// <summary>Counts the turns, of a millisecond each, that actors who always want one get in ten seconds. The functions take the millisecond.</summary>
    private static int[] Turns(int processors, int actors, Func<int, int> requests, Func<int, int> preemptions)
    {
        var (queue, turns, served) = (new BusyActorQueue<int>(processors, _rest), new int[actors], 0L);
        var running = new List<int>();
        for (var actor = 0; actor < actors; actor++)
        {
            queue.Add(actor, At(0));
        }

        for (var now = 0; now < 10_000; now++)
        {
            queue.NoteRequests(served += requests(now), At(now));
            foreach (var actor in running)
            {
                queue.End(preemptions(now), At(now));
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
