using System.Diagnostics;
using Akka.Actor;
using Akka.TestKit.Xunit;
using Kv.Actors.Node;
using Xunit;

namespace Kv.Actors.Tests.Dispatch;

public sealed class SleepingSchedulerTests()
    : TestKit($"""akka.scheduler.implementation = "{typeof(SleepingScheduler).FullName}, Kv.Actors" """)
{
    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    [Fact]
    public void Timers_run_in_the_order_in_which_they_are_due_and_none_too_early()
    {
        Assert.IsType<SleepingScheduler>(Sys.Scheduler);
        var started = Stopwatch.GetTimestamp();
        Sys.Scheduler.ScheduleTellOnce(Ms(60), TestActor, "last", ActorRefs.NoSender);
        Sys.Scheduler.ScheduleTellOnce(Ms(30), TestActor, "second", ActorRefs.NoSender);
        Sys.Scheduler.ScheduleTellOnce(Ms(30), TestActor, "third", ActorRefs.NoSender);
        Sys.Scheduler.ScheduleTellOnce(TimeSpan.Zero, TestActor, "first", ActorRefs.NoSender);
        Assert.Equal(["first", "second", "third", "last"], ReceiveN(4).Cast<string>());
        Assert.True(Stopwatch.GetElapsedTime(started) >= Ms(60));
    }

    [Fact]
    public void A_repeated_timer_runs_until_it_is_cancelled_and_a_throwing_action_stops_no_other()
    {
        using var cancelled = new Cancelable(Sys.Scheduler);
        Sys.Scheduler.Advanced.ScheduleOnce(TimeSpan.Zero, static () => throw new InvalidOperationException("on purpose"));
        Sys.Scheduler.ScheduleTellRepeatedly(Ms(1), Ms(5), TestActor, "again", ActorRefs.NoSender, cancelled);
        ReceiveN(5);
        cancelled.Cancel();
        TestActor.Tell("cancelled");                           // on a busy machine many have come before it
        Sys.Scheduler.ScheduleTellOnce(Ms(50), TestActor, "end", ActorRefs.NoSender);
        FishForMessage<string>(static message => message == "cancelled");
        // One may have been on its way.
        Assert.InRange(ReceiveWhile<string>(static message => message is "again" ? "again" : null!, TimeSpan.FromSeconds(10)).Count, 0, 1);
        ExpectMsg("end");
    }

    /// <summary>Actors that restart a long timer with each message would fill the memory otherwise.</summary>
    [Fact]
    public void Cancelling_many_timers_does_not_affect_the_others()
    {
        Sys.Scheduler.ScheduleTellOnce(Ms(200), TestActor, "kept", ActorRefs.NoSender);
        for (var i = 0; i < 10_000; i++)
        {
            using var cancelable = new Cancelable(Sys.Scheduler);
            Sys.Scheduler.ScheduleTellOnce(TimeSpan.FromHours(1), TestActor, "never", ActorRefs.NoSender, cancelable);
            cancelable.Cancel();
        }

        ExpectMsg("kept");
    }
}
