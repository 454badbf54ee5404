namespace Kv.Actors.Snapshots;

/// <summary>A checkpoint that can tell how much room it needs, after it has found the disk full.</summary>
internal interface IMeasuredCheckpoint
{
    /// <summary>Returns the free bytes with which this checkpoint and those after it give back the space of compacted records. It writes nothing.</summary>
    long MeasureRoom();
}
