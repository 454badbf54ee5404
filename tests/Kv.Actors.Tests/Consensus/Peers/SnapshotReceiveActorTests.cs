using Akka.Actor;
using Akka.TestKit;
using Kv.Actors.Apply;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Actors.Tests.Raft;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Peers;

public sealed class SnapshotReceiveActorTests()
    : PatientTestKit("""akka { loglevel = OFF, scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit" }""")
{
    /// <summary>Regression: when the leader disappeared half-way, the loaded part of the state stayed in memory until the process ended.</summary>
    [Fact]
    public async Task When_the_sender_falls_silent_only_the_file_is_kept_and_the_transfer_resumes_from_it()
    {
        var transfer = new SnapshotTransferFixture();
        var (limits, metrics) = (new PeerLimits(), new NodeMetrics(new MetricsRegistry()));
        var self = new NodeId(1);
        var member = new MemberState(
            new NodeStatus(self, new ClusterId(9)), new PublishedState(new StateMachine(self, 0).Root),
            new ProposalTable(self, 0, limit: 10), new PeerConnectivity(), transfer.Receiver);
        var setup = new PeersSetup(member, new SharedServices(new FakeTimeProvider(), BackgroundExecutor.Threads, metrics), limits)
        {
            Forwards = new ForwardSequence(new Incarnation(7)),
        };
        var parent = new Recorder(Sys, Props.Create(() => new SnapshotReceiveActor(setup)));

        async Task<long> TellAsync(PeerMessage message)
        {
            parent.Child.Tell(message);
            return (await parent.NextAsync<PeerCommand.Send>()).Message is PeerMessage.SnapshotAck { State: SnapshotState.Wanted } ack ? ack.Offset : -1;
        }

        PeerMessage.SnapshotChunk Piece(long offset) => new(transfer.Source.Id, offset, transfer.Piece(offset)) { From = new NodeId(2) };

        var scheduler = (TestScheduler)Sys.Scheduler;
        Assert.Equal(0, await TellAsync(transfer.Offer));
        scheduler.Advance(limits.SnapshotTimeout / 2);
        var offset = await TellAsync(Piece(0));
        Assert.Equal(SnapshotTransferFixture.PieceBytes, offset);
        scheduler.Advance(limits.SnapshotTimeout / 2);
        Assert.Equal(1, metrics.Peers.SnapshotReceives.With("2").Value);
        scheduler.Advance(limits.SnapshotTimeout / 2);
        parent.Child.Tell(Piece(offset));                              // a late chunk of an abandoned transfer is ignored
        Assert.Equal(offset, await TellAsync(transfer.Offer));

        while (offset < transfer.BodyBytes)
        {
            parent.Child.Tell(Piece(0));                               // a duplicate gets no answer, which would make the sender repeat its window
            var next = await TellAsync(Piece(offset));
            Assert.True(next > offset, $"offset {offset} was acknowledged twice");
            offset = next;
        }

        parent.Child.Tell(new PeerMessage.SnapshotChunk(transfer.Source.Id, offset, transfer.Source.Tail, IsTail: true) { From = new NodeId(2) });
        var arrived = await parent.NextAsync<RaftCommand.SnapshotArrived>();
        Assert.Null(arrived.Loader);                                    // what was loaded before the silence is gone
        transfer.Receiver.Open(transfer.Source.Meta).Dispose();
    }
}
