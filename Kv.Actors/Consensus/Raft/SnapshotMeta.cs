namespace Kv.Actors.Raft;

/// <summary>The metadata of a snapshot. Its content is stored and sent separately.</summary>
/// <param name="Index">Last entry it contains.</param>
/// <param name="Term">That entry's term.</param>
/// <param name="ConfState">Membership as of that entry.</param>
public sealed record SnapshotMeta(ulong Index, ulong Term, ConfState ConfState)
{
    /// <summary>The elections that the entries up to this snapshot come from.</summary>
    public TermHistory Terms { get; init; } = TermHistory.Empty;

    /// <summary>The state before the first entry.</summary>
    public static SnapshotMeta Empty { get; } = new(0, 0, ConfState.Empty);
}
