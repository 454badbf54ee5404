using Akka.Actor;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Tests.Raft;
using Kv.Actors.Watch;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Apply;

/// <summary>Tests the installation of a leader's snapshot, from the first chunk to the published state, and crashes in between.</summary>
public sealed class SnapshotInstallTests : PatientTestKit
{
    private const string Snapshots = "/snap";
    private static readonly NodeId _self = new(1);
    private readonly PublishedState _roots = new(new StateMachine(_self, 0).Root);
    private readonly NodeStatus _status = new(_self, new ClusterId(9));
    private readonly ProposalTable _waiting = new(_self, 0, limit: 10);

    public SnapshotInstallTests()
        : base("akka.loglevel = OFF")
    {
    }

    [Fact]
    public async Task While_a_snapshot_loads_readers_see_the_old_state_and_new_entries_wait()
    {
        var disk = NewDisk(1);
        var ten = Write(disk, "k", "ten", index: 10);
        var twenty = Write(disk, "k", "twenty", index: 20);
        var (executor, raft, hub) = (new HeldWorkers(), new Recorder(Sys), new Recorder(Sys));
        var store = Sys.ActorOf(StoreProps(disk, hub.Ref, executor));

        store.Tell(Apply(1, "k", "one"), raft.Ref);
        Assert.Equal(1ul, (await raft.NextAsync<RaftCommand.Applied>()).Root.AppliedIndex);
        store.Tell(new StoreCommand.Install(ten), raft.Ref);
        store.Tell(Apply(11, "behind", "eleven"), raft.Ref);
        store.Tell(new StoreCommand.Install(twenty), raft.Ref);
        await executor.Asked.Task.WaitAsync(Patience);
        Assert.Equal(("one", 1ul), (TestRequests.Value(_roots.Current, "k"), _roots.Current.AppliedIndex));

        executor.Release();
        Assert.Equal(ten, (await raft.NextAsync<RaftCommand.Applied>()).Root.Meta);
        Assert.Equal(11ul, (await raft.NextAsync<RaftCommand.Applied>()).Root.AppliedIndex);
        Assert.Equal(twenty, (await raft.NextAsync<RaftCommand.Applied>()).Root.Meta);
        Assert.Equal(["k"], _roots.Current.LeaseKeys.KeysOf(new LeaseId(7)).Select(System.Text.Encoding.UTF8.GetString));
        Assert.Equal(("twenty", 20ul), (TestRequests.Value(_roots.Current, "k"), _roots.Current.AppliedIndex));
        Assert.Null(TestRequests.Value(_roots.Current, "behind"));     // of a history that the second snapshot replaced
        foreach (var told in (Type[])
        [
            typeof(WatchHubCommand.Applied), typeof(WatchHubCommand.Replaced), typeof(WatchHubCommand.Applied), typeof(WatchHubCommand.Replaced),
        ])
        {
            Assert.IsType(told, await hub.NextAsync<WatchHubCommand>());
        }
    }

    [Fact]
    public async Task A_state_loaded_during_the_transfer_is_installed_without_reading_a_leaf_again()
    {
        var (source, disk) = (NewDisk(1), NewDisk(2));
        var meta = Write(source, "k", new string('v', 20_000), index: 10);
        var arrived = await TakeInAsync(disk, meta, source.ReadAll(new ReceivedSnapshots(source, Snapshots).PathOf(meta)));
        using (var reader = new ReceivedSnapshots(disk, Snapshots).Open(meta))
        {
            Assert.NotNull(arrived?.Loader?.TakeStore(reader));
        }

        var (raft, hub) = (new Recorder(Sys), new Recorder(Sys));
        var store = Sys.ActorOf(StoreProps(disk, hub.Ref, BackgroundExecutor.Threads));
        store.Tell(new StoreCommand.Install(meta, arrived.Loader), raft.Ref);
        Assert.Equal(meta, (await raft.NextAsync<RaftCommand.Applied>()).Root.Meta);
        Assert.Equal(new string('v', 20_000), TestRequests.Value(_roots.Current, "k"));
        Assert.Equal(7, _roots.Current.Kv.Get("k"u8)!.Lease.Value);
        Assert.False(_roots.Current.Leases.InOrder() is []);
        store.Tell(Apply(11, "k", "eleven"), raft.Ref);
        Assert.Equal(11UL, (await raft.NextAsync<RaftCommand.Applied>()).Root.AppliedIndex);
        Assert.Equal("eleven", TestRequests.Value(_roots.Current, "k"));
    }

    /// <summary>Regression: a returning member became ready one request time-out late if the snapshot already held its published attributes.</summary>
    [Fact]
    public async Task A_publish_request_is_answered_if_the_snapshot_holds_it_and_waits_otherwise()
    {
        var (disk, raft) = (NewDisk(1), new Recorder(Sys));
        var meta = Write(disk, "k", "ten", index: 10, member: new ClusterMember(_self, "one", ["http://a:2380"], ["http://a:2379"], IsLearner: false));
        var store = Sys.ActorOf(StoreProps(disk, ActorRefs.Nobody, BackgroundExecutor.Threads));
        var (told, other, put) = (Told("http://a:2379"), Told("http://b:2379"), Wait<PutResponse>(TestRequests.Put("k", "v")));
        store.Tell(new StoreCommand.Recovered(Committed: 0), ActorRefs.Nobody);
        store.Tell(new StoreCommand.Install(meta), raft.Ref);
        Assert.Equal(KvError.None, (await told.Answered.WaitAsync(Patience)).Error);
        Assert.Equal(meta, (await raft.NextAsync<RaftCommand.Applied>()).Root.Meta);
        Assert.False(other.Answered.IsCompleted);
        Assert.False(put.Answered.IsCompleted);
        Assert.Equal(2, _waiting.Count);
    }

    /// <summary>Regression: the report of the first snapshot waited in Raft's mailbox, so its keys could not be freed for the second.</summary>
    [Fact]
    public async Task Snapshots_that_are_replayed_are_reported_only_after_the_recovery()
    {
        var (disk, raft) = (NewDisk(1), new Recorder(Sys));
        var first = Write(disk, "k", "ten", index: 10);
        var second = Write(disk, "k", "twenty", index: 20);
        var store = Sys.ActorOf(StoreProps(disk, ActorRefs.Nobody, BackgroundExecutor.Threads));

        store.Tell(new StoreCommand.Install(first) { IsRecovery = true }, raft.Ref);
        store.Tell(new StoreCommand.Install(second) { IsRecovery = true }, raft.Ref);
        store.Tell(new StoreCommand.Recovered(Committed: 20), raft.Ref);

        Assert.Equal(second, (await raft.NextAsync<RaftCommand.Applied>()).Root.Meta);
    }

    [Fact]
    public async Task A_damaged_stored_snapshot_stops_the_store_and_readers_keep_their_state()
    {
        var disk = NewDisk(1);
        var meta = Write(disk, "k", "ten", index: 10);
        var path = new ReceivedSnapshots(disk, Snapshots).PathOf(meta);
        var bytes = disk.ReadAll(path);
        bytes[bytes.Length / 2] ^= 1;
        disk.Overwrite(path, bytes);
        var (raft, failed) = (new Recorder(Sys), new TaskCompletionSource<Exception>());
        var parent = Sys.ActorOf(Props.Create(() => new Stopper(StoreProps(disk, ActorRefs.Nobody, BackgroundExecutor.Threads), failed)));
        var store = await parent.Ask<IActorRef>("store", Patience);
        store.Tell(Apply(1, "k", "one"), raft.Ref);
        Assert.Equal(1ul, (await raft.NextAsync<RaftCommand.Applied>()).Root.AppliedIndex);
        store.Tell(new StoreCommand.Install(meta), raft.Ref);
        Assert.Contains(path, (await failed.Task.WaitAsync(Patience)).Message, StringComparison.Ordinal);
        Assert.Equal("one", TestRequests.Value(_roots.Current, "k"));
        Assert.Empty((await raft.TakeAsync()).OfType<RaftCommand.Applied>());
    }

    /// <summary>
    /// Crashes the machine at each disk change in turn, from the first chunk on. A snapshot reported to Raft survives the crash, and a file under its
    /// final name is complete. Otherwise the snapshot is accepted when it is offered again.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_crash_at_any_step_leaves_the_snapshot_complete_or_able_to_be_received_again(int seed)
    {
        var (crashes, told) = (0, 0);
        for (var step = 1; ; step++)
        {
            var source = NewDisk(seed);
            var meta = Write(source, "k", new string('v', 20_000), index: 10);
            var bytes = source.ReadAll(new ReceivedSnapshots(source, Snapshots).PathOf(meta));

            var disk = NewDisk(seed * 1000 + step);
            disk.CrashAfter = disk.Operations + step;
            var arrived = await TakeInAsync(disk, meta, bytes) is not null;
            var crashed = disk.HasCrashed;
            (crashes, told) = (crashes + (crashed ? 1 : 0), told + (arrived ? 1 : 0));
            disk.Crash();

            var what = $"seed {seed} step {step}";
            var snapshots = new ReceivedSnapshots(disk, Snapshots);
            SnapshotCleanup.RemoveLeftovers(disk, Snapshots);
            foreach (var (path, _) in SnapshotFile.List(disk, Snapshots))
            {
                SnapshotFile.Open(disk, path).Dispose();
            }

            Assert.True(!arrived || disk.FileExists(snapshots.PathOf(meta)), $"{what}: Raft was told of a snapshot that the crash took away");
            Assert.True(arrived || await TakeInAsync(disk, meta, bytes) is not null, $"{what}: the snapshot can no longer be received");

            var raft = new Recorder(Sys);
            var store = Sys.ActorOf(StoreProps(disk, ActorRefs.Nobody, BackgroundExecutor.Threads));
            store.Tell(new StoreCommand.Install(meta), raft.Ref);
            Assert.Equal(meta, (await raft.NextAsync<RaftCommand.Applied>()).Root.Meta);
            Assert.Equal(new string('v', 20_000), TestRequests.Value(_roots.Current, "k"));
            Sys.Stop(store);
            if (!crashed)
            {
                break;
            }
        }

        Assert.True(crashes >= 8 && told >= 1, $"{crashes} crashes, told {told} times");
    }

    private static SimDisk NewDisk(int seed)
    {
        var disk = new SimDisk(seed);
        disk.CreateDirectory(Snapshots);
        disk.SyncDirectory("/");
        return disk;
    }

    /// <summary>Stores a complete snapshot of one key with lease 7.</summary>
    private static SnapshotMeta Write(SimDisk disk, string key, string value, ulong index, ClusterMember? member = null)
    {
        var machine = new StateMachine(new NodeId(2), 0);
        if (member is not null)
        {
            machine.Apply(new ConfChange(ConfChangeType.AddNode, member.Id.Value, member.ToJson()).AsV2());
            machine.Apply(
                new InternalRaftRequest
                {
                    MemberAttributes = new MemberAttributes { MemberId = member.Id.Value, Name = member.Name, ClientUrls = { member.ClientUrls } },
                });
        }

        machine.Apply(TestRequests.Grant(7, 100));
        machine.Apply(TestRequests.Put(key, value, lease: 7));
        var root = machine.Publish(index, 1);
        var meta = new SnapshotMeta(index, 1, root.ConfState);
        OutgoingSnapshotFile.Create(disk, new ReceivedSnapshots(disk, Snapshots).PathOf(meta))
            .Write(writer => EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), new BoltBucketSink(writer)), static () => { });
        return meta;
    }

    private static StoreCommand.Apply Apply(ulong index, string key, string value) =>
        new(new LogSlice(TestRequests.Entry(index, TestRequests.Put(key, value))), 1);

    private Proposal<EmptyResponse> Told(string clientUrl) => Wait<EmptyResponse>(
        new InternalRaftRequest { MemberAttributes = new MemberAttributes { MemberId = _self.Value, Name = "one", ClientUrls = { clientUrl } } });

    private Proposal<TResponse> Wait<TResponse>(InternalRaftRequest request)
        where TResponse : class, Google.Protobuf.IMessage
    {
        request.Header = new RequestHeader { Id = _waiting.NextId().Value };
        var proposal = new Proposal<TResponse>(request, new MonotonicTime(0));
        Assert.True(_waiting.TryAdd(proposal));
        return proposal;
    }

    private Props StoreProps(SimDisk disk, IActorRef hub, BackgroundExecutor executor)
    {
        var member = new MemberState(_status, _roots, _waiting, new PeerConnectivity(), new ReceivedSnapshots(disk, Snapshots));
        var shared = new SharedServices(TimeProvider.System, executor, new NodeMetrics(new MetricsRegistry()));
        var setup = new StoreActorSetup(member, shared, new StoreLimits(100, TimeSpan.Zero, TimeSpan.FromMinutes(1), ApplyTurn: TimeSpan.FromMinutes(1)))
        {
            Machine = new StateMachine(_self, quotaBytes: 0),
            Lessor = ActorRefs.Nobody,
            RaiseNoSpace = static () => Assert.Fail("there is no quota"),
            WatchHub = hub,
        };
        return Props.Create(() => new StoreActor(setup));
    }

    /// <summary>
    /// Sends a snapshot as a leader does, until it is stored or refused, or the disk is gone. Returns the message that Raft got about it, if any.
    /// </summary>
    private async Task<RaftCommand.SnapshotArrived?> TakeInAsync(SimDisk disk, SnapshotMeta meta, byte[] bytes)
    {
        const int ChunkBytes = 4096;
        var (two, id) = (new NodeId(2), new byte[] { 1, 2, 3 });
        var (body, tail) = (
            bytes.AsMemory()[SnapshotFile.HeadBytes..^SnapshotFile.ChecksumBytes],
            (byte[])[.. bytes[..SnapshotFile.HeadBytes], .. bytes[^SnapshotFile.ChecksumBytes..]]);
        var member = new MemberState(new NodeStatus(_self, new ClusterId(9)), _roots, _waiting, new PeerConnectivity(), new ReceivedSnapshots(disk, Snapshots));
        var shared = new SharedServices(new FakeTimeProvider(), BackgroundExecutor.Threads, new NodeMetrics(new MetricsRegistry()));
        var setup = new PeersSetup(member, shared, new PeerLimits()) { Forwards = new ForwardSequence(new Incarnation(7)) };
        var parent = new Recorder(Sys, Props.Create(() => new SnapshotReceiveActor(setup)));
        PeerMessage next = new PeerMessage.SnapshotOffer(meta, 1, id) { From = two };
        RaftCommand.SnapshotArrived? arrived = null;
        while (true)
        {
            parent.Child.Tell(next);
            // This message is useless and so is answered at once, even by an actor that restarted after losing its disk.
            parent.Child.Tell(new PeerMessage.SnapshotOffer(SnapshotMeta.Empty, 1, ReadOnlyMemory<byte>.Empty) { From = two });
            PeerMessage.SnapshotAck? answer = null;
            while (await parent.NextAsync<object>() is var told && told is not PeerCommand.Send { Message: PeerMessage.SnapshotAck { Id.IsEmpty: true } })
            {
                arrived = told as RaftCommand.SnapshotArrived ?? arrived;
                answer = told is PeerCommand.Send { Message: PeerMessage.SnapshotAck ack } ? ack : answer;
            }

            if (answer is not { State: SnapshotState.Wanted })
            {
                Sys.Stop(parent.Ref);
                return arrived;
            }

            var at = (int)answer.Offset;
            next = at == body.Length
                ? new PeerMessage.SnapshotChunk(id, at, tail, IsTail: true) { From = two }
                : new PeerMessage.SnapshotChunk(id, at, body.Slice(at, Math.Min(ChunkBytes, body.Length - at))) { From = two };
        }
    }

    private sealed class Stopper : ReceiveActor
    {
        private readonly TaskCompletionSource<Exception> _failed;

        public Stopper(Props child, TaskCompletionSource<Exception> failed)
        {
            _failed = failed;
            var started = Context.ActorOf(child);
            Receive<string>(_ => Sender.Tell(started));
        }

        protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(failure =>
        {
            _failed.TrySetResult(failure);
            return Directive.Stop;
        });
    }

    /// <summary>Loads no snapshot before it is released.</summary>
    private sealed class HeldWorkers : BackgroundExecutor
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Asked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Release() => _released.SetResult();

        public override async Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel)
        {
            if (name == "snapshot load")
            {
                Asked.TrySetResult();
                await _released.Task;
            }

            return await base.Run(name, work, cancel);
        }
    }
}
