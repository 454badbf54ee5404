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
        int[] delays = [600, 300, 300, 0, 450, 150];
        var timers = delays.Select(static delay => Ms(delay)).Select(Schedule).ToList();
        var order = ReceiveN(timers.Count).Cast<Fired>().ToList();

        Assert.All(order, fired => Assert.True(fired.At >= timers[fired.Timer].Earliest, $"timer {fired.Timer} ran early"));
        var pairs = order.Zip(order.Skip(1));
        Assert.All(pairs, pair => Assert.True(timers[pair.First.Timer].Earliest <= timers[pair.Second.Timer].Latest, $"wrong order: {pair}"));
        Assert.Equal([1, 2], order.Select(static fired => fired.Timer).Where(timer => delays[timer] == 300));

        // This thread may pause while it schedules a timer, so the due time is known only within bounds.
        (TimeSpan Earliest, TimeSpan Latest) Schedule(TimeSpan delay, int timer)
        {
            var scheduler = Sys.Scheduler;
            var earliest = scheduler.MonotonicClock + delay;
            scheduler.Advanced.ScheduleOnce(delay, () => TestActor.Tell(new Fired(timer, scheduler.MonotonicClock)));
            return (earliest, scheduler.MonotonicClock + delay);
        }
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

    private sealed record Fired(int Timer, TimeSpan At);
}
