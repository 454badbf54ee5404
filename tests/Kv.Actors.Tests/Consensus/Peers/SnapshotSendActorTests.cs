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
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.MinValue);       // timestamps of the default date overflow as nanoseconds
    private readonly HeldReads _reads = new();
    private readonly Recorder _peers;

    public SnapshotSendActorTests()
        : base("""akka { loglevel = OFF, scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit" }""")
    {
        _disk.CreateDirectory("/snap");
        var member = new MemberState(
            new NodeStatus(_self, new ClusterId(9)), _state, new ProposalTable(_self, 0, limit: 10),
            new PeerConnectivity(), new ReceivedSnapshots(_disk, "/snap"));
        var setup = new PeersSetup(member, new SharedServices(_clock, _reads, _metrics), new PeerLimits())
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

    /// <summary>Regression: a leader with a slow disk read the same chunks again for each queued acknowledgement, and the transfer never ended.</summary>
    [Fact]
    public async Task Acknowledgements_that_are_repeated_during_a_slow_read_cause_only_one_more_read()
    {
        await WantAsync(index: 50);
        var sent = await _peers.NextAsync<PeerCommand.Send>();
        var offer = Assert.IsType<PeerMessage.SnapshotOffer>(sent.Message);
        var ack = new PeerMessage.SnapshotAck(offer.Id, 0, SnapshotState.Wanted) { From = new NodeId(2) };
        _peers.Child.Tell(ack);
        await UntilAsync(() => _reads.Count == 1);

        for (var i = 0; i < 5; i++)
        {
            _clock.Advance(TimeSpan.FromSeconds(1));
            _peers.Child.Tell(ack);
            await SettledAsync();
        }

        _reads.Release();
        await _peers.NextAsync<PeerCommand.Send>(static send => send.Message is PeerMessage.SnapshotChunk { IsTail: true });
        Assert.Equal(2, _reads.Count);                         // the snapshot has one chunk
    }

    private static StoreRoot At(ulong index) => new StateMachine(_self, 0).Publish(index, 1) with { ConfState = new ConfState([1, 2]) };

    private Task<ActorIdentity> WantAsync(ulong index)
    {
        _peers.Child.Tell(new RaftMessage.InstallSnapshot(new SnapshotMeta(index, 1, new ConfState([1, 2]))) { From = 1, To = 2, Term = 1 });
        return SettledAsync();
    }

    /// <summary>Waits until the actor has processed all earlier messages.</summary>
    private Task<ActorIdentity> SettledAsync() => _peers.Child.Ask<ActorIdentity>(new Identify(0), Patience);

    /// <summary>Counts the reads of chunks, and delays them until they are released.</summary>
    private sealed class HeldReads : BackgroundExecutor
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public void Release() => _released.SetResult();

        public override async Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel)
        {
            if (name == "snapshot chunk")
            {
                Interlocked.Increment(ref _count);
                await _released.Task.ConfigureAwait(false);
            }

            return await Threads.Run(name, work, cancel).ConfigureAwait(false);
        }
    }
}
