using Akka.Actor;
using Akka.TestKit;
using Kv.Actors.Apply;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Tests.Raft;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Peers;

public sealed class SnapshotSendActorTests : PatientTestKit
{
    private static readonly NodeId _self = new(1);
    private readonly SimDisk _disk = new(1);
    private readonly NodeMetrics _metrics = new(new MetricsRegistry());
    private readonly PublishedState _state = new(At(50));
    private readonly Recorder _peers;

    public SnapshotSendActorTests()
        : base("""akka { loglevel = OFF, scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit" }""")
    {
        _disk.CreateDirectory("/snap");
        var member = new MemberState(
            new NodeStatus(_self, new ClusterId(9)), _state, new ProposalTable(_self, 0, limit: 10),
            new PeerConnectivity(), new ReceivedSnapshots(_disk, "/snap"));
        var setup = new PeersSetup(member, new SharedServices(new FakeTimeProvider(), BackgroundExecutor.Threads, _metrics), new PeerLimits())
        {
            Forwards = new ForwardSequence(new Incarnation(7)),
        };
        _peers = new Recorder(Sys, Props.Create(() => new SnapshotSendActor(setup)));
    }

    private TestScheduler Scheduler => (TestScheduler)Sys.Scheduler;

    [Fact]
    public async Task A_leader_that_is_loading_a_snapshot_itself_sends_one_once_it_is_loaded()
    {
        await WantAsync(index: 1000);
        _state.Publish(At(1000));
        Scheduler.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(1000UL, Assert.IsType<PeerMessage.SnapshotOffer>((await _peers.NextAsync<PeerCommand.Send>()).Message).Meta.Index);
        Assert.Single(_disk.List("/snap"));
    }

    /// <summary>Regression: a copy of the state was written regardless of free space, and retried at once when the disk was full.</summary>
    [Fact]
    public async Task No_snapshot_is_written_that_leaves_the_log_too_little_space_and_raft_retries_after_a_pause()
    {
        _disk.CapacityBytes = 20_000;
        await WantAsync(index: 50);
        await UntilAsync(() => _metrics.Peers.SnapshotSendFailures.With("2").Value == 1);
        await SettledAsync();
        Assert.Empty(_disk.List("/snap"));
        Scheduler.Advance(TimeSpan.FromSeconds(9));
        await SettledAsync();
        Assert.DoesNotContain(await _peers.TakeAsync(), static told => told is RaftCommand.SnapshotReported);
        Scheduler.Advance(TimeSpan.FromSeconds(1));
        Assert.False((await _peers.NextAsync<RaftCommand.SnapshotReported>()).Delivered);
    }

    private static StoreRoot At(ulong index) => new StateMachine(_self, 0).Publish(index, 1) with { ConfState = new ConfState([1, 2]) };

    private Task<ActorIdentity> WantAsync(ulong index)
    {
        _peers.Child.Tell(new RaftMessage.InstallSnapshot(new SnapshotMeta(index, 1, new ConfState([1, 2]))) { From = 1, To = 2, Term = 1 });
        return SettledAsync();
    }

    /// <summary>Waits until the actor has processed all earlier messages.</summary>
    private Task<ActorIdentity> SettledAsync() => _peers.Child.Ask<ActorIdentity>(new Identify(0), Patience);
}
