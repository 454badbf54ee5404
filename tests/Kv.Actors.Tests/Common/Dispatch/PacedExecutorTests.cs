using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Kv.Actors.Clustering;
using Kv.Actors.Dispatch;
using Kv.Actors.Metrics;
using Kv.Actors.Settings;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Dispatch;

/// <summary>
/// Tests real actors with a limit of zero, so that a single busy actor is throttled. Time passes only while an actor computes, or when a test says so.
/// </summary>
public sealed class PacedExecutorTests : IDisposable
{
    private static readonly TimeSpan _longestWait = BusyActorQueue<PacedTurns>.LongestWait;

    private readonly FakeTimeProvider _clock = new();
    private readonly Counter _held = new MetricsRegistry().Counter("held_total", "Held turns.");
    private readonly FakeProcessor _processor;
    private readonly ActorSystem _system;
    private long _idleFrom = long.MaxValue;

    public PacedExecutorTests()
    {
        _processor = new FakeProcessor(_clock);
        var pacer = new ActorPacer(new BusyActorQueue<PacedTurns>(limit: 0, ActorPacer.CheckInterval), Requests, _processor, _clock, _held, NoLogger.Instance);
        var config = ConfigurationFactory.ParseString("""
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = local }
            akka.actor.default-dispatcher.executor = "Kv.Actors.Node.WorkerThreadsConfigurator, Kv.Actors"
            own-thread.executor = "Kv.Actors.Node.SingleThreadExecutorConfigurator, Kv.Actors"
            """).WithFallback(ReferenceConfig.ClusterRequirements);
        _system = ActorSystem.Create(
            "paced",
            ActorSystemSetup.Create(
                BootstrapSetup.Create().WithConfig(config), new MembershipPolicyActorSetup(default, _clock) { Pacer = pacer }));
    }

    public void Dispose()
    {
        IdleStore();
        _system.Dispose();
    }

    [Theory]
    [InlineData("akka.actor.default-dispatcher")]
    [InlineData("own-thread")]
    public async Task A_busy_actor_gets_one_turn_a_second_while_another_on_its_threads_answers_at_once(string dispatcher)
    {
        await StartBusyAsync(dispatcher, messages: 1000);
        var before = _processor.Messages;
        Assert.InRange(before, 51, 54);
        _clock.Advance(_longestWait - ActorPacer.CheckInterval);
        var other = _system.ActorOf(Props.Create(() => new Worker(_processor)).WithDispatcher(dispatcher));
        Assert.Equal("there?", await other.Ask<string>("there?", PatientTestKit.Patience));
        Assert.Equal(before, _processor.Messages);

        _clock.Advance(ActorPacer.CheckInterval);
        await Eventually.HoldsAsync(() => _held.Value == 2);
        Assert.Equal(before + 1, _processor.Messages);
    }

    [Fact]
    public async Task It_goes_on_when_the_store_is_idle_and_loses_no_message()
    {
        await StartBusyAsync("akka.actor.default-dispatcher", messages: 1000);
        IdleStore();
        await Eventually.HoldsAsync(() => _processor.Messages == 1000);
        Assert.Equal(1, _held.Value);
    }

    [Fact]
    public async Task It_catches_up_with_a_few_messages_that_arrive_while_it_waits()
    {
        var busy = await StartBusyAsync("akka.actor.default-dispatcher", messages: 60);
        for (var i = 0; i < 20; i++)
        {
            busy.Tell(1);
        }

        _clock.Advance(_longestWait);
        await Eventually.HoldsAsync(() => _processor.Messages == 80);
        Assert.Equal(1, _held.Value);
    }

    [Fact]
    public async Task It_stops_at_its_next_turn()
    {
        var busy = await StartBusyAsync("akka.actor.default-dispatcher", messages: 1000);
        var (before, ended) = (_processor.Messages, busy.WatchAsync());
        _system.Stop(busy);
        await _system.ActorSelection("/user").ResolveOne(PatientTestKit.Patience);        // the guardian has forwarded the stop request
        _clock.Advance(_longestWait);
        await ended.WaitAsync(PatientTestKit.Patience);
        Assert.Equal(before, _processor.Messages);
    }

    /// <summary>One for each tick of the clock, until the store is idle.</summary>
    private long Requests() => Math.Min(_clock.GetTimestamp(), Volatile.Read(ref _idleFrom));

    private void IdleStore()
    {
        Volatile.Write(ref _idleFrom, Requests());
        _clock.Advance(ActorPacer.CheckInterval);     // this one still had requests
        _clock.Advance(ActorPacer.CheckInterval);
    }

    /// <summary>Starts an actor with the given number of messages to handle, and waits until it is throttled.</summary>
    private async Task<IActorRef> StartBusyAsync(string dispatcher, int messages)
    {
        var busy = _system.ActorOf(Props.Create(() => new Worker(_processor)).WithDispatcher(dispatcher));
        busy.Tell(messages);
        await Eventually.HoldsAsync(() => _held.Value == 1);
        return busy;
    }

    /// <summary>A processor on which each message takes one millisecond.</summary>
    private sealed class FakeProcessor(FakeTimeProvider clock) : ThreadUsage
    {
        private long _messages;

        public long Messages => Volatile.Read(ref _messages);

        public void Compute()
        {
            clock.Advance(TimeSpan.FromMilliseconds(1));
            Interlocked.Increment(ref _messages);
        }

        public override TimeSpan Time() => TimeSpan.FromMilliseconds(Messages);
    }

    /// <summary>Counts down with one message and one millisecond per step, and echoes a text at no cost.</summary>
    private sealed class Worker : ReceiveActor
    {
        public Worker(FakeProcessor processor)
        {
            Receive<string>(text => Sender.Tell(text));
            Receive<int>(left =>
            {
                processor.Compute();
                if (left > 1)
                {
                    Self.Tell(left - 1);
                }
            });
        }
    }
}
