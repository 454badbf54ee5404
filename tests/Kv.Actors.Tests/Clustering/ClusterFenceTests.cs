using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Kv.Actors.Clustering;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Clustering;

/// <summary>Tests that a node's actors stop with its lease.</summary>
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
        var judge = new MembershipPolicyActorSetup(_ttl, _clock);
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = local }")
            .WithFallback(ReferenceConfig.ClusterRequirements);
        using var system = ActorSystem.Create("fenced", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), judge));
        var handled = new ConcurrentQueue<string>();
        var actor = system.ActorOf(stashes ? Props.Create(() => new Stasher(handled)) : Props.Create(() => new Handler(handled)));
        await actor.Ask("before it has a lease", PatientTestKit.Patience);
        judge.Fence.Lease = Lease();
        await actor.Ask("with its lease", PatientTestKit.Patience);

        _clock.Advance(_ttl * 0.9);
        actor.Tell("too late");
        await system.Terminate().WaitAsync(PatientTestKit.Patience);
        Assert.Equal(["before it has a lease", "with its lease"], handled);
    }

    [Fact]
    public async Task A_suspended_actor_continues_when_the_node_turns_out_to_be_in_no_cluster()
    {
        var judge = new MembershipPolicyActorSetup(_ttl, _clock);
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = local }")
            .WithFallback(ReferenceConfig.ClusterRequirements);
        using var system = ActorSystem.Create("fenced", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), judge));
        var handled = new ConcurrentQueue<string>();
        var actor = system.ActorOf(Props.Create(() => new Handler(handled)));
        await actor.Ask("before it has a lease", PatientTestKit.Patience);
        judge.Fence.Lease = Lease();
        _clock.Advance(_ttl);
        var waiting = actor.Ask<string>("held up", PatientTestKit.Patience);
        await Assert.ThrowsAsync<AskTimeoutException>(() => actor.Ask("too late for its sender", TimeSpan.FromMilliseconds(50)));
        Assert.False(waiting.IsCompleted);
        judge.Fence.Open();
        Assert.Equal("held up", await waiting);
        await system.Terminate().WaitAsync(PatientTestKit.Patience);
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

    private sealed class Handler : ReceiveActor
    {
        public Handler(ConcurrentQueue<string> handled) => Receive<string>(text =>
        {
            handled.Enqueue(text);
            Sender.Tell(text);
        });
    }

    private sealed class Stasher : ReceiveActor, IWithStash
    {
        public Stasher(ConcurrentQueue<string> handled) => Receive<string>(text =>
        {
            handled.Enqueue(text);
            Sender.Tell(text);
        });

        public IStash Stash { get; set; } = null!;
    }
}
