using Kv.Actors.Metrics;
using Kv.Persistence.Checkpoint;

namespace Kv.Actors.Monitoring;

/// <summary>Records the duration of checkpoints as metrics.</summary>
internal sealed class CheckpointMetrics(NodeMetrics metrics) : ICheckpointObserver
{
    /// <inheritdoc/>
    public void Saved(TimeSpan total, TimeSpan sync)
    {
        metrics.CheckpointDuration.Record(total);
        metrics.CheckpointFsyncDuration.Record(sync);
    }
}
