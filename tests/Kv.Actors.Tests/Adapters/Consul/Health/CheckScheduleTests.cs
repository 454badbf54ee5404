using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul.Health;

/// <summary>Tests when health checks run, in virtual time.</summary>
public sealed class CheckScheduleTests
{
    private static readonly CallResult _good = new(CheckDefinition.Passing, ""), _bad = new(CheckDefinition.Critical, ""),
        _late = new(CheckDefinition.Critical, "", IsLate: true);

    /// <summary>Ten thousand checks that get no answer take half of the slots. The other checks run on time.</summary>
    [Fact]
    public void Checks_without_an_answer_do_not_hold_up_the_others()
    {
        var schedule = new CheckSchedule(100, new Prng(1));
        for (var i = 0; i < 10_000; i++)
        {
            schedule.Set($"dead{i}", Http(10), status: null, default);
        }

        for (var i = 0; i < 100; i++)
        {
            schedule.Set($"live{i}", Http(10), CheckDefinition.Passing, default);
        }

        var (running, called, most) = (new PriorityQueue<CheckCall, long>(), new Dictionary<string, List<long>>(), 0);
        for (var ms = 0L; ms < 2_100_000; ms += 50)
        {
            var now = new MonotonicTime(ms * 1_000_000);
            while (running.TryPeek(out var done, out var end) && end <= ms)
            {
                running.Dequeue();
                schedule.Finished(done, done.Key.StartsWith("dead", StringComparison.Ordinal) ? _late : _good, now);
            }

            while (schedule.TryStart(now, out var call))
            {
                running.Enqueue(call, ms + (call.Key.StartsWith("dead", StringComparison.Ordinal) ? 10_000 : 5));
                (called.TryGetValue(call.Key, out var times) ? times : called[call.Key] = []).Add(ms);
            }

            most = Math.Max(most, schedule.Calls);
        }

        Assert.InRange(most, 50, 100);
        Assert.Equal(10_100, called.Count);
        var lives = called.Where(static pair => pair.Key.StartsWith("live", StringComparison.Ordinal)).Select(static pair => pair.Value).ToList();
        Assert.All(lives, static times => Assert.All(times.Zip(times.Skip(1)), static pair => Assert.InRange(pair.Second - pair.First, 9_900, 10_200)));
    }

    [Fact]
    public void A_new_check_is_called_soon_and_then_at_a_time_of_its_own()
    {
        var schedule = new CheckSchedule(10_000, new Prng(2));
        var seconds = new int[60];
        for (var i = 0; i < 1000; i++)
        {
            schedule.Set($"{i}", Http(10), status: null, default);
        }

        for (var ms = 0L; ms < 60_000; ms += 10)
        {
            var now = new MonotonicTime(ms * 1_000_000);
            while (schedule.TryStart(now, out var call))
            {
                seconds[ms / 1000]++;
                schedule.Finished(call, _good, now);
            }
        }

        Assert.True(seconds[0] >= 1000, "each was called within a second");
        Assert.All(seconds[12..], static count => Assert.InRange(count, 50, 160));
    }

    [Fact]
    public void Results_count_when_their_threshold_is_reached()
    {
        var schedule = new CheckSchedule(10, new Prng(3));
        schedule.Set("a", Http(1) with { SuccessBeforePassing = 2, FailuresBeforeCritical = 3 }, status: null, default);
        var now = default(MonotonicTime);
        Assert.Equal("+...++", string.Concat(new[] { _bad, _good, _bad, _good, _good, _good }.Select(CountsAs).Select(static counts => counts ? '+' : '.')));

        bool CountsAs(CallResult result)
        {
            now = now.Plus(TimeSpan.FromSeconds(3));
            Assert.True(schedule.TryStart(now, out var call));
            return schedule.Finished(call, result, now);
        }
    }

    [Fact]
    public void Failures_are_warnings_between_the_two_thresholds()
    {
        var schedule = new CheckSchedule(10, new Prng(3));
        schedule.Set("a", Http(1) with { FailuresBeforeWarning = 2, FailuresBeforeCritical = 4 }, status: null, default);
        var now = default(MonotonicTime);
        Assert.Equal("ccp.wwccp.", string.Concat(new[] { _bad, _bad, _good, _bad, _bad, _bad, _bad, _bad, _good, _bad }.Select(Stored)));

        char Stored(CallResult result)
        {
            now = now.Plus(TimeSpan.FromSeconds(3));
            Assert.True(schedule.TryStart(now, out var call));
            return schedule.Finished(call, result, now, out var status) ? status[0] : '.';
        }
    }

    [Fact]
    public void A_check_that_was_removed_is_not_called_and_its_last_result_is_forgotten()
    {
        var schedule = new CheckSchedule(10, new Prng(4));
        schedule.Set("a", Http(1), status: null, default);
        var later = new MonotonicTime(5_000_000_000);
        Assert.True(schedule.TryStart(later, out var call));
        schedule.Remove("a");
        Assert.False(schedule.Finished(call, _good, later));
        schedule.Set("b", Http(1), status: null, default);
        schedule.Remove("b");
        Assert.Equal((MonotonicTime.Never, 0, 0), (schedule.NextDue(), schedule.Calls, schedule.Count));
    }

    private static CheckDefinition Http(int seconds) => new("c", "c", CheckDefinition.HttpType, Interval: TimeSpan.FromSeconds(seconds), Target: "http://a");
}
