using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Tests.Apply;
using Kv.Persistence.Threading;
using Kv.Testing;

namespace Kv.Actors.Tests.Peers;

/// <summary>A state to be sent, and disks of a sender and a receiver.</summary>
internal sealed class SnapshotTransferFixture
{
    public const int PieceBytes = 4096;
    private const string Folder = "/snap";

    public SnapshotTransferFixture()
    {
        Sender = NewShelf(1);
        Receiver = NewShelf(2);
        (Root, Source) = NewSource(index: 100, id: 1);
        Source.Write(Root, static () => { });
        Offer = new PeerMessage.SnapshotOffer(Source.Meta, 1, Source.Id) { From = new NodeId(2), To = new NodeId(1) };
        Message = new RaftMessage.InstallSnapshot(Source.Meta) { From = 2, To = 1, Term = 1 };
    }

    public ReceivedSnapshots Sender { get; }

    public ReceivedSnapshots Receiver { get; }

    public StoreRoot Root { get; }

    /// <summary>Whole.</summary>
    public SnapshotSource Source { get; }

    public PeerMessage.SnapshotOffer Offer { get; }

    public RaftMessage.InstallSnapshot Message { get; }

    public long BodyBytes => Source.Body.Bytes;

    /// <summary>Creates a still unwritten file for the state at an index.</summary>
    public (StoreRoot Root, SnapshotSource Source) NewSource(ulong index, byte id, params ulong[] members)
    {
        var machine = new StateMachine(new NodeId(2), 0);
        foreach (var member in members)
        {
            machine.Apply(
                new ConfChange(
                    ConfChangeType.AddNode, member, new ClusterMember(new NodeId(member), "", [$"http://m{member}:1"], [], IsLearner: false).ToJson()).AsV2());
        }

        machine.Apply(TestRequests.Put("k", new string('v', 20_000)));
        var root = machine.Publish(index, 1);
        return (root, SnapshotSource.Create(Sender, [id], root));
    }

    public Task<IncomingSnapshot> OpenAsync() => IncomingSnapshot.OpenAsync(Receiver, BackgroundExecutor.Threads, Offer, Message);

    /// <summary>The chunk of the body at an offset.</summary>
    public byte[] Piece(long offset) => Source.Read(offset, (int)Math.Min(PieceBytes, BodyBytes - offset));

    private static ReceivedSnapshots NewShelf(int seed)
    {
        var disk = new SimDisk(seed);
        disk.CreateDirectory(Folder);
        return new ReceivedSnapshots(disk, Folder);
    }
}
