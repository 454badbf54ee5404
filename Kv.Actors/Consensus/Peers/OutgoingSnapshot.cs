using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Peers;

/// <summary>Stages of an <see cref="OutgoingSnapshot"/>.</summary>
internal enum OutgoingStage
{
    /// <summary>Waits for a file that is new enough.</summary>
    Waiting,

    /// <summary>The snapshot is offered and sent, as fast as the member acknowledges it.</summary>
    Sending,

    /// <summary>The member has stored it, or no longer needs a snapshot.</summary>
    Delivered,

    /// <summary>The transfer has failed.</summary>
    Failed,
}

/// <summary>The transfer of a snapshot to one member, from Raft's request to its end.</summary>
/// <remarks>
/// <code>
///  Waiting ──Begin──► Sending ──Deliver──► Delivered
///     └────── Fail ──────┴───────────────► Failed
/// </code>
/// </remarks>
internal sealed class OutgoingSnapshot(RaftMessage.InstallSnapshot wanted)
{
    /// <summary>The member that needs it.</summary>
    public NodeId Member { get; } = new(wanted.To);

    /// <summary>Raft's newest request.</summary>
    public RaftMessage.InstallSnapshot Wanted { get; set; } = wanted;

    public OutgoingStage Stage { get; private set; }

    /// <summary>The file that is sent; null while there is none.</summary>
    public ISnapshotSource? Source { get; private set; }

    /// <summary>The current transfer; null while the snapshot waits.</summary>
    public SnapshotSendWindow? Transfer { get; private set; }

    /// <summary>The position of this transfer's last chunk among the chunks of all transfers.</summary>
    public long LastTurn { get; set; }

    /// <summary>Time of the last offer to the member; null before the first.</summary>
    public MonotonicTime? OfferedAt { get; private set; }

    /// <summary>The index of the snapshot's last entry; while waiting, the lowest acceptable index.</summary>
    public ulong Index => (Source?.Meta ?? Wanted.Meta).Index;

    /// <summary>Bytes sent, once delivered.</summary>
    public long SentBytes => Source is null ? 0 : Source.Body.Bytes + Source.Tail.Length;

    /// <summary>Duration of the transfer, once delivered.</summary>
    public TimeSpan Took { get; private set; }

    /// <summary>The reason for the failure.</summary>
    public string Failure { get; private set; } = "";

    /// <summary>Whether a state is new enough and lists the member.</summary>
    public bool IsServedBy(SnapshotMeta meta) => meta.Index >= Wanted.Meta.Index && meta.ConfState.IsMember(Wanted.To);

    /// <summary>Starts sending from a file.</summary>
    public void Begin(ISnapshotSource source, SnapshotSendWindow transfer)
    {
        Move(OutgoingStage.Waiting, OutgoingStage.Sending);
        (Source, Transfer) = (source, transfer);
        transfer.Grow(source.Body);
    }

    /// <summary>Creates the message that offers the snapshot to the member.</summary>
    public PeerMessage.SnapshotOffer Offer(MonotonicTime now)
    {
        OfferedAt = now;
        return new PeerMessage.SnapshotOffer(Source!.Meta, Wanted.Term, Source.Id, Source.AboutBytes) { HasSegments = Source.HasSegments };
    }

    /// <summary>Ends the transfer as delivered.</summary>
    public void Deliver(MonotonicTime now)
    {
        Move(OutgoingStage.Sending, OutgoingStage.Delivered);
        Took = now.Since(Transfer!.Started);
    }

    /// <summary>Ends the transfer as failed.</summary>
    public void Fail(string why)
    {
        Move(Source is null ? OutgoingStage.Waiting : OutgoingStage.Sending, OutgoingStage.Failed);
        Failure = why;
    }

    private void Move(OutgoingStage from, OutgoingStage to)
    {
        if (Stage != from)
        {
            throw new InvalidOperationException($"A snapshot that is {Stage} cannot become {to}.");
        }

        Stage = to;
    }
}
