namespace Kv.Actors.Raft;

/// <content>
/// Spreads the knowledge that acknowledged writes may be lost. A member tells the others before it votes, so every leader that it helps to elect knows of
/// the loss, also one whose own disk was not rolled back.
/// </content>
internal sealed partial class RollbackDetector
{
    /// <summary>A revision above those of all lost writes, to which the store must be raised before the next write; 0 if none is due.</summary>
    public ulong NeededRevision { get; private set; } = record.NeededRevision;

    /// <summary>Whether this member can skip revisions without a compaction. The others learn it from the handshakes.</summary>
    public bool CanKeepHistory { get; set; } = true;

    /// <summary>Whether that is true of all other members that have answered.</summary>
    public bool CanPeersKeepHistory(RaftCore core) => core.ConfState.Members.All(member => AnswerOf(member)?.CanKeepHistory != false);

    /// <summary>Records that writes below a revision may be lost. The handshakes that report it become due.</summary>
    public void Need(ulong revision) => NeededRevision = Math.Max(NeededRevision, revision);

    /// <summary>Records that the store has reached <see cref="NeededRevision"/>, or cannot be raised.</summary>
    public void EndNeed() => NeededRevision = 0;
}
