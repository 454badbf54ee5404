namespace Kv.Actors.Undo;

/// <summary>Identifies a preview. With the scope it determines the writes, so the member keeps nothing between a preview and its confirmation.</summary>
/// <param name="Cluster">The cluster whose revisions these are.</param>
/// <param name="To">The revision to return to.</param>
/// <param name="Revision">The revision at which the preview was made.</param>
/// <param name="Checksum">The preview's <see cref="UndoTally.Checksum"/>.</param>
internal sealed record UndoPlan(ulong Cluster, long To, long Revision, uint Checksum);

/// <summary>The result of a preview, apart from its keys.</summary>
/// <param name="Plan">Confirms the preview.</param>
/// <param name="IsFromBackup">Whether the old state is compacted, and was read from the continuous backup.</param>
/// <param name="IsPermitted">Whether the user may write all keys that the undo would write.</param>
/// <param name="Fits">False if the writes would exceed a limit, which the notes then explain.</param>
/// <param name="Notes">Sentences that the user should read before confirming.</param>
internal sealed record UndoPreview(UndoPlan Plan, bool IsFromBackup, bool IsPermitted, bool Fits, IReadOnlyList<string> Notes);
