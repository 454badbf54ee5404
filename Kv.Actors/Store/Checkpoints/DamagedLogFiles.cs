using Kv.Persistence.Wal;

namespace Kv.Actors.Snapshots;

/// <summary>Gets the files of the log deleted in which a running member has found damage, because a start refuses them. Thread-safe.</summary>
/// <remarks>The log continues in a new file. The older files are deleted as usual, when both kept checkpoints are past them.</remarks>
/// <param name="directory">Directory of the log.</param>
/// <param name="log">The journal's log.</param>
internal sealed class DamagedLogFiles(string directory, WalWriter log)
{
    /// <summary>Two checkpoints, and one that may have begun before the damage was found.</summary>
    private const int NeededCheckpoints = 3;

    private readonly Lock _gate = new();
    private long _newest;
    private int _checkpointsLeft;

    /// <summary>Whether a damaged file is still on the disk.</summary>
    public bool Exist => log.FirstSequence <= Interlocked.Read(ref _newest);

    /// <summary>Whether the files wait for another checkpoint.</summary>
    public bool WantCheckpoint => Volatile.Read(ref _checkpointsLeft) > 0 && Exist;

    /// <summary>Records that a file is damaged. It does nothing unless the file is part of the log.</summary>
    public void Report(string path)
    {
        lock (_gate)
        {
            for (var sequence = Math.Max(log.FirstSequence, _newest + 1); sequence <= log.Next.Sequence; sequence++)
            {
                if (path == WalDirectory.SegmentPath(directory, sequence))
                {
                    log.EndSegment(sequence);
                    Interlocked.Exchange(ref _newest, sequence);
                    _checkpointsLeft = NeededCheckpoints;
                }
            }
        }
    }

    /// <summary>Records a durable checkpoint.</summary>
    public void CheckpointSaved()
    {
        lock (_gate)
        {
            _checkpointsLeft = Math.Max(0, _checkpointsLeft - 1);
        }
    }
}
