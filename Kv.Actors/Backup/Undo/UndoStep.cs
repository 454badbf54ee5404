using Kv.Actors.Model;

namespace Kv.Actors.Undo;

/// <summary>One key that differs from its old state. At least one of the versions exists.</summary>
/// <param name="Action">What the undo does with the key.</param>
/// <param name="Old">The version to return to; null if the key did not exist.</param>
/// <param name="Current">The version at the preview's revision; null if the key does not exist.</param>
internal readonly record struct UndoStep(UndoAction Action, KeyVersion? Old, KeyVersion? Current)
{
    public byte[] Key => (Old ?? Current)!.Key;

    /// <summary>The lease that the write attaches the key to.</summary>
    public LeaseId Lease => Old?.Lease ?? LeaseId.None;

    /// <summary>Whether the key is written, and not skipped.</summary>
    public bool IsWrite => Action <= UndoAction.Delete;
}
