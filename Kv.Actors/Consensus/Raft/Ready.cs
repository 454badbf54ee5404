namespace Kv.Actors.Raft;

/// <summary>
/// A batch of work, in this order: send <see cref="Early"/>; make <see cref="Events"/> durable; send <see cref="Late"/>; install
/// <see cref="Snapshot"/> if there is one; apply <see cref="Committed"/>; call <see cref="RaftCore.Advance"/>.
/// </summary>
/// <remarks>
/// The caller owns everything in it. <see cref="Reads"/> may be served as soon as their index is applied. Applying may continue after Advance;
/// <see cref="RaftCore.Applied"/> reports its progress.
/// </remarks>
public sealed class Ready
{
    internal Ready()
    {
    }

    /// <summary>Events for the journal, in order: usually one, more where the entries exceed <see cref="RaftConfig.MaxEventBytes"/>.</summary>
    public required IReadOnlyList<RaftEvent> Events { get; init; }

    /// <summary>Messages to send at once: a leader's appends and heartbeats, forwarded proposals, and answers that promise nothing durable.</summary>
    public required IReadOnlyList<RaftMessage> Early { get; init; }

    /// <summary>
    /// Messages to send once <see cref="Events"/> are durable: vote requests, votes and acknowledgements, and from a leader the
    /// commit of a membership change.
    /// </summary>
    public required IReadOnlyList<RaftMessage> Late { get; init; }

    /// <summary>Entries to apply, in order. Some may be in <see cref="Events"/> too, so they are applied only when those are durable.</summary>
    public required LogSlice Committed { get; init; }

    /// <summary>Reads that are confirmed.</summary>
    public required IReadOnlyList<ReadState> Reads { get; init; }

    /// <summary>A snapshot to load into the state machine before any later entry, or null.</summary>
    public required SnapshotMeta? Snapshot { get; init; }

    /// <summary>Role and leader, if they changed since the last batch.</summary>
    public required SoftState? Soft { get; init; }

    /// <summary>Whether the write must be synced before <see cref="Late"/> is sent: whenever there is anything to write.</summary>
    public bool MustSync => Events.Count > 0;

    /// <summary>The term in which this node votes for itself in this batch, 0 for none; the vote counts once durable.</summary>
    internal ulong SelfVoteTerm { get; init; }
}
