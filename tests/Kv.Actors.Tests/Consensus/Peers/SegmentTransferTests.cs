using Akka.Actor;
using Akka.TestKit;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Tests.Apply;
using Kv.Actors.Tests.Raft;
using Kv.Actors.Tests.Snapshots;
using Kv.Persistence.Io;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Peers;

/// <summary>Tests snapshots that are sent as a manifest and segments.</summary>
public sealed class SegmentTransferTests : PatientTestKit
{
    private readonly SegmentMember _leader = new(1);
    private readonly SegmentMember _follower = new(2, memoryBytes: 0);
    private readonly FakeTimeProvider _clock = new();
    private readonly NodeMetrics _metrics = new(new MetricsRegistry());

    public SegmentTransferTests()
        : base("""akka { loglevel = OFF, scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit" }""")
    {
        _leader.Put(90);
        _leader.Save();
    }

    [Fact]
    public void A_follower_writes_only_the_segments_that_it_lacks_and_keeps_them_as_its_own()
    {
        _follower.Receive(_leader);
        _follower.Save();
        _leader.Put(9, step: 10);
        _leader.Compact();
        _leader.Save();
        _follower.Receive(_leader);
        _follower.Save();
        Assert.Equal(_leader.WrittenSegmentBytes, _follower.WrittenSegmentBytes);
        AssertFollowerHasLeadersState();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_transfer_resumes_after_both_members_have_restarted(bool hasNewerCheckpoint)
    {
        _follower.Receive(_leader, maxBytes: _leader.ManifestBytes + 21_000);
        Assert.Single(_follower.Files(".part"));
        _follower.Start();
        _follower.Save();                                      // its sweep keeps the received files
        _leader.Start();
        if (hasNewerCheckpoint)
        {
            _leader.Put(9, from: 100);
            _leader.Save();
        }

        _follower.Receive(_leader);
        Assert.InRange(_follower.WrittenSegmentBytes, _leader.WrittenSegmentBytes, _leader.WrittenSegmentBytes + 4000);
        _follower.Save();
        AssertFollowerHasLeadersState();
    }

    /// <summary>Regression: the received manifest kept the dead segments until a second checkpoint, which an idle member never wrote.</summary>
    [Fact]
    public void An_idle_member_that_began_with_a_snapshot_frees_the_space_of_compacted_records()
    {
        _follower.Receive(_leader);
        Enumerable.Range(0, 80).ToList().ForEach(key => _follower.Apply(TestRequests.Delete($"k{key}")));
        _follower.Compact();
        _follower.Idle();
        Assert.InRange(_follower.SegmentBytesOnDisk, 10 * 400, 20 * 430);
    }

    [Fact]
    public void A_damaged_segment_on_the_leader_is_never_completed_and_is_written_again_for_the_next_attempt()
    {
        var path = _leader.Damage(3);
        Assert.Equal(path, Assert.Throws<DamagedFileException>(() => _follower.Receive(_leader)).File);
        Assert.False(_follower.Disk.FileExists(path));
        _leader.Save();
        _follower.Receive(_leader);
        _follower.Save();
        AssertFollowerHasLeadersState();
    }

    [Fact]
    public void A_follower_without_room_refuses_before_it_writes_a_segment()
    {
        _follower.Disk.CapacityBytes = _leader.ManifestBytes + 20_000;
        Assert.StartsWith("no room for a snapshot", Assert.Throws<IOException>(() => _follower.Receive(_leader)).Message, StringComparison.Ordinal);
        Assert.Equal(0, _follower.WrittenSegmentBytes);
        Assert.Empty(_follower.Disk.List(SegmentMember.Folder));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_actors_deliver_the_newest_checkpoint_without_a_write_on_the_leaders_disk(bool damagesChunk)
    {
        var (sender, offer) = await OfferAsync();
        var (operations, setup) = (_leader.Disk.Operations, Setup(_follower));
        var receiver = new Recorder(Sys, Props.Create(() => new SnapshotReceiveActor(setup)));
        var inFlight = new Queue<PeerMessage>([offer]);
        var received = 0L;
        for (var messages = 0; ; messages++)
        {
            Assert.InRange(messages, 0, 200);
            var message = inFlight.Count > 0 ? inFlight.Dequeue() : offer;      // the sender repeats its offer to a silent member
            if (damagesChunk && message is PeerMessage.SnapshotChunk chunk && chunk.Offset > _leader.ManifestBytes + 5000)
            {
                (message, damagesChunk) = (chunk with { Data = new byte[chunk.Data.Length] }, false);
            }

            receiver.Child.Tell(message with { From = new NodeId(1) });
            if (message is PeerMessage.SnapshotChunk duplicate && duplicate.Offset + duplicate.Data.Length <= received)
            {
                continue;                                      // it gets no answer
            }

            var ack = (PeerMessage.SnapshotAck)(await receiver.NextAsync<PeerCommand.Send>()).Message;
            received = ack.Offset;
            _clock.Advance(TimeSpan.FromSeconds(inFlight.Count == 0 ? 1 : 0));
            sender.Child.Tell(ack with { From = new NodeId(2) });
            if (ack.State != SnapshotState.Wanted)
            {
                break;
            }

            await sender.Child.Ask<ActorIdentity>(new Identify(0), Patience);
            (await sender.TakeAsync()).OfType<PeerCommand.Send>().ToList().ForEach(send => inFlight.Enqueue(send.Message));
        }

        Assert.Equal(0, _metrics.Peers.SnapshotReceiveFailures.With("1").Value);
        Assert.True((await sender.NextAsync<RaftCommand.SnapshotReported>()).Delivered);
        Assert.Equal((operations, false), (_leader.Disk.Operations, damagesChunk));
        _follower.Install(_leader, offer.Meta);
        _follower.Save();
        AssertFollowerHasLeadersState();
    }

    /// <summary>Regression: every error deleted all received segments, so a large transfer to a disk with rare errors never ended.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_failed_transfer_keeps_its_complete_segments_unless_the_disk_is_full(bool isFull)
    {
        var (_, offer) = await OfferAsync();
        var (setup, source) = (Setup(_follower), SegmentSource.Open(_leader.Segments, [1])!);
        var receiver = new Recorder(Sys, Props.Create(() => new SnapshotReceiveActor(setup)));
        var half = (int)_leader.ManifestBytes + 21_000;
        await SendAsync(offer);
        await SendAsync(new PeerMessage.SnapshotChunk(offer.Id, 0, source.Read(0, half), IsTail: false));
        var complete = _follower.Files(".kvseg");
        Assert.NotEmpty(complete);

        var next = _follower.Disk.Operations + 1;
        (_follower.FullFrom, _follower.Disk.FailAt) = isFull ? (next, long.MaxValue) : (long.MaxValue, next);
        var ack = await SendAsync(new PeerMessage.SnapshotChunk(offer.Id, half, source.Read(half, 100), IsTail: false));
        source.Release();
        Assert.Equal(SnapshotState.Refused, ack.State);
        Assert.Equal(isFull ? [] : complete, _follower.Files(".kvseg"));
        Assert.Empty(_follower.Files(".part"));

        _follower.FullFrom = long.MaxValue;
        _follower.Receive(_leader);
        _follower.Save();
        AssertFollowerHasLeadersState();

        async Task<PeerMessage.SnapshotAck> SendAsync(PeerMessage message)
        {
            receiver.Child.Tell(message with { From = new NodeId(1) });
            return (PeerMessage.SnapshotAck)(await receiver.NextAsync<PeerCommand.Send>()).Message;
        }
    }

    [Fact]
    public async Task A_member_of_an_older_release_gets_no_segments()
    {
        var (sender, offer) = await OfferAsync();
        sender.Child.Tell(new PeerMessage.SnapshotAck(offer.Id, 0, SnapshotState.Wanted) { From = new NodeId(2) });
        await sender.Child.Ask<ActorIdentity>(new Identify(0), Patience);
        Assert.DoesNotContain(await sender.TakeAsync(), static told => told is PeerCommand.Send);
        ((TestScheduler)Sys.Scheduler).Advance(TimeSpan.FromSeconds(10));
        Assert.False((await sender.NextAsync<RaftCommand.SnapshotReported>()).Delivered);
    }

    private async Task<(Recorder Sender, PeerMessage.SnapshotOffer Offer)> OfferAsync()
    {
        _leader.State.PublishedState.Publish(_leader.Root);
        var setup = Setup(_leader);
        var sender = new Recorder(Sys, Props.Create(() => new SnapshotSendActor(setup)));
        sender.Child.Tell(new RaftMessage.InstallSnapshot(_leader.Root.Meta) { From = 1, To = 2, Term = 1 });
        (await sender.NextAsync<RaftCommand.Checkpoint>()).Done.SetResult();
        var offer = Assert.IsType<PeerMessage.SnapshotOffer>((await sender.NextAsync<PeerCommand.Send>()).Message);
        Assert.True(offer.HasSegments);
        return (sender, offer);
    }

    private PeersSetup Setup(SegmentMember member) =>
        new(member.State, new SharedServices(_clock, SegmentMember.Inline, _metrics), new PeerLimits { SnapshotChunkBytes = 10_000 })
        {
            Forwards = new ForwardSequence(new Incarnation(7)),
        };

    private void AssertFollowerHasLeadersState()
    {
        _follower.AssertNoGarbage();
        _follower.Disk.Crash(keepNothing: true);
        _follower.Start();
        _follower.AssertWhole();
        Assert.Equal(_leader.Root.AppliedIndex, _follower.Root.AppliedIndex);
    }
}
