namespace Kv.Persistence.Checkpoint;

/// <summary>Receives the duration of checkpoints, for metrics. Called on the thread that wrote one.</summary>
public interface ICheckpointObserver
{
    /// <summary>Called when a checkpoint is on disk.</summary>
    /// <param name="total">The time from the first write to the rename.</param>
    /// <param name="sync">The part of that time spent syncing the file.</param>
    void Saved(TimeSpan total, TimeSpan sync);
}
