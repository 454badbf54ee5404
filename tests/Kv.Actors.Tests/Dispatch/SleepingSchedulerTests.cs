using System.Diagnostics;
using Akka.Actor;
using Kv.Actors.Node;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Dispatch;

public sealed class SleepingSchedulerTests()
    : PatientTestKit($"""akka.scheduler.implementation = "{typeof(SleepingScheduler).FullName}, Kv.Actors" """)
{
    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    [Fact]
    public void Timers_run_in_the_order_in_which_they_are_due_and_none_too_early()
    {
        Assert.IsType<SleepingScheduler>(Sys.Scheduler);
        var started = Stopwatch.GetTimestamp();
        Sys.Scheduler.ScheduleTellOnce(TimeSpan.FromHours(1), TestActor, "scheduled first, due last", ActorRefs.NoSender);

        // The others are scheduled in their order, so that a pause of this thread cannot change which is due first.
        Sys.Scheduler.ScheduleTellOnce(TimeSpan.Zero, TestActor, "first", ActorRefs.NoSender);
        Sys.Scheduler.ScheduleTellOnce(Ms(30), TestActor, "second", ActorRefs.NoSender);
        Sys.Scheduler.ScheduleTellOnce(Ms(30), TestActor, "third", ActorRefs.NoSender);
        Sys.Scheduler.ScheduleTellOnce(Ms(60), TestActor, "fourth", ActorRefs.NoSender);
        Assert.Equal(["first", "second", "third", "fourth"], ReceiveN(4).Cast<string>());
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
        Assert.InRange(ReceiveWhile<string>(static message => message is "again" ? "again" : null!, Patience).Count, 0, 1);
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

    [Fact]
    public void Disposal_runs_the_pending_single_timers_and_refuses_new_timers()
    {
        using var sleeping = new SleepingScheduler(Sys.Settings.Config, Log);
        IScheduler scheduler = sleeping;
        var (ran, hour) = (new List<string>(), TimeSpan.FromHours(1));
        using var cancelled = new Cancelable(scheduler);
        scheduler.Advanced.ScheduleOnce(hour, () => scheduler.Advanced.ScheduleOnce(hour, () => ran.Add("successor")));
        scheduler.Advanced.ScheduleOnce(hour, () => ran.Add("single"));
        scheduler.Advanced.ScheduleOnce(hour, () => ran.Add("cancelled"), cancelled);
        scheduler.Advanced.ScheduleRepeatedly(hour, hour, () => ran.Add("repeated"));
        cancelled.Cancel();
        sleeping.Dispose();
        Assert.Equal(["single"], ran);
        Assert.Throws<SchedulerException>(() => scheduler.Advanced.ScheduleOnce(hour, () => ran.Add("late")));
    }

    /// <summary>A member once kept one thread for each actor system with which it had rejoined the Akka cluster.</summary>
    [Theory]
    [InlineData(nameof(SingleThreadExecutorConfigurator))]
    [InlineData(nameof(WorkerThreadsConfigurator))]
    public async Task The_threads_of_a_dispatcher_end_with_its_actor_system(string executor)
    {
        var system = ActorSystem.Create("ending", $$"""
            akka.scheduler.implementation = "{{typeof(SleepingScheduler).FullName}}, Kv.Actors"
            own-dispatcher { executor = "Kv.Actors.Node.{{executor}}, Kv.Actors", shutdown-timeout = 1h }
            """);
        var actor = system.ActorOf(Props.Create(static () => new ThreadReader()).WithDispatcher("own-dispatcher"));
        var thread = await actor.Ask<Thread>("thread", TestContext.Current.CancellationToken);
        await system.Terminate();
        Assert.True(thread.Join(TimeSpan.FromSeconds(15)), "the thread still runs");       // an idle worker would end by itself after 20 s
    }

    private sealed class ThreadReader : ReceiveActor
    {
        public ThreadReader() => ReceiveAny(_ => Sender.Tell(Thread.CurrentThread));
    }
}
