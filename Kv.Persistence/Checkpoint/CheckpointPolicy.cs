namespace Kv.Persistence.Checkpoint;

/// <summary>The conditions for a checkpoint: the log since the last checkpoint is larger than the state, or has many events.</summary>
/// <remarks>
/// Writing a state of n bytes after every n bytes of log writes each byte about twice, however large the state is. The minimum keeps a small state from being
/// written over and over, and the event count bounds the replay time of a restart.
/// </remarks>
/// <param name="MinLogBytes">The minimum log size for a checkpoint.</param>
/// <param name="LogToState">The ratio of log bytes since the last checkpoint to state bytes at which a checkpoint is due.</param>
/// <param name="MaxEvents">The number of events since the last checkpoint at which one is due regardless of size; etcd's snapshot-count.</param>
public sealed record CheckpointPolicy(long MinLogBytes = 16L << 20, double LogToState = 1.0, long MaxEvents = 1_000_000)
{
    /// <summary>Whether a checkpoint is due.</summary>
    public bool IsDue(long logBytes, long stateBytes, long events) =>
        events >= MaxEvents || (logBytes >= MinLogBytes && logBytes >= LogToState * stateBytes);
}
