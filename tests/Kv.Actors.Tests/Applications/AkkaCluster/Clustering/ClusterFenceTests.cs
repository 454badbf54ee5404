using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Kv.Actors.Clustering;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Clustering;

/// <summary>Tests that a node's actors are suspended while it has no lease.</summary>
public sealed class ClusterFenceTests
{
    private static readonly TimeSpan _ttl = TimeSpan.FromSeconds(3);
    private readonly FakeTimeProvider _clock = new();
    private readonly ConcurrentQueue<TaskCompletionSource<long>> _renewals = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_actor_handles_no_message_once_the_lease_may_have_ended_but_can_be_stopped(bool stashes)
    {
        var judge = new MembershipPolicyActorSetup(new NodeTimeouts(_ttl, _ttl), _clock);
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = local }")
            .WithFallback(ReferenceConfig.ClusterRequirements);
        using var system = ActorSystem.Create("fenced", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), judge));
        var handled = new ConcurrentQueue<string>();
        var actor = system.ActorOf(stashes ? Props.Create(() => new Stasher(handled)) : Props.Create(() => new Handler(handled)));
        await actor.Ask("before it has a lease", PatientTestKit.Patience);
        judge.Fence.Open(Lease());
        await actor.Ask("with its lease", PatientTestKit.Patience);

        _clock.Advance(_ttl * 0.9);
        actor.Tell("too late");
        await system.Terminate().WaitAsync(PatientTestKit.Patience);
        Assert.Equal(["before it has a lease", "with its lease"], handled);
    }

    [Fact]
    public async Task A_suspended_actor_continues_when_the_node_turns_out_to_be_in_no_cluster()
    {
        var judge = new MembershipPolicyActorSetup(new NodeTimeouts(_ttl, _ttl), _clock);
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = local }")
            .WithFallback(ReferenceConfig.ClusterRequirements);
        using var system = ActorSystem.Create("fenced", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), judge));
        var handled = new ConcurrentQueue<string>();
        var actor = system.ActorOf(Props.Create(() => new Handler(handled)));
        await actor.Ask("before it has a lease", PatientTestKit.Patience);
        judge.Fence.Open(Lease());
        _clock.Advance(_ttl);
        var waiting = actor.Ask<string>("held up", PatientTestKit.Patience);
        await Assert.ThrowsAsync<AskTimeoutException>(() => actor.Ask("too late for its sender", TimeSpan.FromMilliseconds(50)));
        Assert.False(waiting.IsCompleted);
        judge.Fence.Open(null);
        Assert.Equal("held up", await waiting);
        await system.Terminate().WaitAsync(PatientTestKit.Patience);
    }

    [Theory]
    [InlineData("akka.actor.default-mailbox", false)]
    [InlineData("akka.actor.mailbox.unbounded-queue-based", false)]
    [InlineData("akka.actor.mailbox.bounded-queue-based", false)]
    [InlineData("akka.actor.mailbox.bounded-deque-based", false)]
    [InlineData("unbounded", false)]
    [InlineData("reversing", false)]
    [InlineData("reversing", true)]
    [InlineData("by requirement", false)]
    [InlineData("by dispatcher", false)]
    public async Task An_actor_with_any_mailbox_keeps_its_messages_while_suspended_and_handles_them_on_resume(string mailbox, bool stashes)
    {
        var judge = new MembershipPolicyActorSetup(new NodeTimeouts(_ttl, _ttl), _clock);
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = local }
            reversing.mailbox-type = "{{typeof(ReversingMailbox).AssemblyQualifiedName}}"
            own-dispatcher.mailbox-type = "Akka.Dispatch.BoundedMailbox, Akka"
            """).WithFallback(ReferenceConfig.ClusterRequirements);
        using var system = ActorSystem.Create("fenced", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), judge));
        var handled = new ConcurrentQueue<string>();
        var actor = system.ActorOf(mailbox switch
        {
            "by requirement" => Props.Create(() => new Bounded(handled)),
            "by dispatcher" => Props.Create(() => new Handler(handled)).WithDispatcher("own-dispatcher"),
            _ => (stashes ? Props.Create(() => new Stasher(handled)) : Props.Create(() => new Handler(handled))).WithMailbox(mailbox),
        });
        judge.Fence.Open(Lease());
        actor.Tell(new InvalidOperationException("the fence also holds after a restart"));
        await actor.Ask("0", PatientTestKit.Patience);

        _clock.Advance(_ttl);
        Task[] kept = [actor.Ask("1", PatientTestKit.Patience), actor.Ask("2", PatientTestKit.Patience)];
        await Assert.ThrowsAsync<AskTimeoutException>(() => actor.Ask("3", TimeSpan.FromMilliseconds(50)));
        Assert.Equal(["0"], handled);

        judge.Fence.Open(Lease());
        await Task.WhenAll(kept);
        await actor.Ask("0", PatientTestKit.Patience);
        Assert.Equal(mailbox == "reversing" ? "03210" : "01230", string.Concat(handled));
        await system.Terminate().WaitAsync(PatientTestKit.Patience);
    }

    /// <summary>Regression: a thread that was paused right after it had checked the fence then took a message that had arrived during the pause.</summary>
    [Fact]
    public async Task A_check_of_the_fence_admits_no_message_that_arrives_after_it()
    {
        var judge = new MembershipPolicyActorSetup(new NodeTimeouts(_ttl, _ttl), _clock);
        await using var lease = Lease();
        judge.Fence.Open(lease);
        var queue = new FencedQueue(new PausingQueue(() => _clock.Advance(_ttl)), judge, ActorRefs.Nobody);

        Assert.False(queue.TryDequeue(out _));
    }

    [Fact]
    public async Task A_renewal_that_is_answered_late_does_not_open_the_fence()
    {
        var fence = new ClusterFence();
        await using var lease = Lease();
        fence.Open(lease);
        _clock.Advance(_ttl / 2);
        _clock.Advance(_ttl * 0.41);
        Assert.False(fence.IsOpen);
        Assert.All(_renewals, static renewal => renewal.SetResult(3));
        Assert.False(fence.IsOpen);
    }

    [Fact]
    public async Task A_lease_is_renewed_six_times_per_ttl_and_counts_from_the_renewal_request()
    {
        await using var lease = Lease();
        _clock.Advance(_ttl / 6);
        Assert.True(_renewals.TryDequeue(out var first));
        _clock.Advance(_ttl / 3);
        Assert.Equal(2, _renewals.Count);                      // whether the first was answered or not
        first.SetResult(3);
        _clock.Advance(_ttl * 0.5);
        Assert.True(lease.IsHeld);
        _clock.Advance(_ttl * 0.07);
        Assert.False(lease.IsHeld);
    }

    [Fact]
    public async Task A_lease_that_the_store_has_ended_is_lost_at_once()
    {
        await using var lease = Lease();
        _clock.Advance(_ttl / 6);
        Assert.True(_renewals.TryDequeue(out var first));
        first.SetResult(0);
        Assert.False(lease.IsHeld);
    }

    private RenewedLease Lease() => new(
        7,
        _ttl,
        MonotonicTime.Now(_clock),
        () =>
        {
            var renewal = new TaskCompletionSource<long>();
            _renewals.Enqueue(renewal);
            return renewal.Task;
        },
        static () => Task.CompletedTask,
        _clock);

    private class Handler : ReceiveActor
    {
        public Handler(ConcurrentQueue<string> handled)
        {
            Receive<Exception>(static failure => throw failure);
            Receive<string>(text =>
            {
                handled.Enqueue(text);
                Sender.Tell(text);
            });
        }
    }

    private sealed class Stasher(ConcurrentQueue<string> handled) : Handler(handled), IWithStash
    {
        public IStash Stash { get; set; } = null!;
    }

    private sealed class Bounded(ConcurrentQueue<string> handled) : Handler(handled), IRequiresMessageQueue<IBoundedMessageQueueSemantics>;

    /// <summary>An empty queue whose reader is paused when it takes a message. One arrives meanwhile.</summary>
    private sealed class PausingQueue(Action pause) : IMessageQueue
    {
        public bool HasMessages => false;

        public int Count => 0;

        public void Enqueue(IActorRef receiver, Envelope envelope) => throw new NotSupportedException();

        public bool TryDequeue(out Envelope envelope)
        {
            pause();
            envelope = new Envelope("sent after the lease has ended", ActorRefs.NoSender);
            return true;
        }

        public void CleanUp(IActorRef owner, IMessageQueue deadletters) => throw new NotSupportedException();
    }

    /// <summary>Delivers failures first, then higher digits before lower ones.</summary>
    private sealed class ReversingMailbox(Akka.Actor.Settings settings, Config config) : UnboundedStablePriorityMailbox(settings, config)
    {
        protected override int PriorityGenerator(object message) => message is string digit ? -digit[0] : int.MinValue;
    }
}
