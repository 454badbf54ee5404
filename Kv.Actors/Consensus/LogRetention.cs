using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>
/// Decides how much of the log stays in memory: the latest applied entries, for followers that lag, and more while a member is being sent a snapshot.
/// </summary>
/// <remarks>
/// The garbage collector promotes long-lived entries to the old generation, between the store's keys. When they are freed, they fragment the heap. A million
/// puts of 1 KiB left 600 MB of gaps with 15,000 retained entries, and none with a few. So no more entries are retained than are useful.
/// </remarks>
/// <param name="catchUpEntries">The number of applied entries that are retained, unless they exceed <paramref name="catchUpBytes"/>.</param>
/// <param name="catchUpBytes">The size of the latest applied entries from which on older ones are dropped, in steps of a sixteenth of it.</param>
/// <param name="snapshotBytes">The maximum size of the entries retained for a member that is being sent a snapshot; beyond it, that member needs another
/// snapshot.</param>
internal sealed class LogRetention(ulong catchUpEntries, long catchUpBytes, long snapshotBytes)
{
    private const ulong StayWithoutFollowers = 64, MaxAtOnce = 1000;
    private const int Steps = 16;

    // The last entry of each step, with the size of all committed entries up to it. Steps leave both queues as entries are applied.
    private readonly Queue<(ulong Index, long Bytes)> _unappliedSteps = new(), _appliedSteps = new();
    private long _committedBytes;
    private long _bytesInStep;
    private ulong _lastBeyondBytes;
    private ulong _snapshotIndex;
    private long _bytesSince;

    /// <summary>Keeps the log after a snapshot that is being sent to a member, which continues from there.</summary>
    /// <param name="index">The snapshot's last entry; 0 when no snapshot is being sent any more.</param>
    public void Hold(ulong index) => (_snapshotIndex, _bytesSince) = (index, 0);

    /// <summary>Adds up the size of committed entries, in O(entries).</summary>
    public void Committed(LogSlice entries)
    {
        foreach (var entry in entries)
        {
            _bytesSince += entry.Size;
            _committedBytes += entry.Size;
            _bytesInStep += entry.Size;
            if (_bytesInStep >= catchUpBytes / Steps)
            {
                _unappliedSteps.Enqueue((entry.Index, _committedBytes));
                _bytesInStep = 0;
            }
        }
    }

    /// <summary>Returns the last entry that may be dropped now; 0 until enough entries can be dropped at once.</summary>
    /// <param name="firstIndex">The first entry in the log.</param>
    /// <param name="applied">The last one that is applied.</param>
    /// <param name="isAlone">Whether the cluster has no other member.</param>
    public ulong LastObsolete(ulong firstIndex, ulong applied, bool isAlone)
    {
        var stay = isAlone ? Math.Min(catchUpEntries, StayWithoutFollowers) : catchUpEntries;
        var upTo = applied <= firstIndex + stay + Math.Min(stay, MaxAtOnce) ? 0 : applied - stay;
        if (LastBeyondBytes(applied) is var beyond && beyond >= firstIndex)
        {
            upTo = Math.Max(upTo, beyond);
        }

        return _snapshotIndex != 0 && _bytesSince < snapshotBytes ? Math.Min(upTo, _snapshotIndex) : upTo;
    }

    /// <summary>Finds the last end of a step that is followed by enough bytes of applied entries; 0 if there is none.</summary>
    private ulong LastBeyondBytes(ulong applied)
    {
        while (_unappliedSteps.TryPeek(out var step) && step.Index <= applied)
        {
            _appliedSteps.Enqueue(_unappliedSteps.Dequeue());
            while (step.Bytes - _appliedSteps.Peek().Bytes >= catchUpBytes)
            {
                _lastBeyondBytes = _appliedSteps.Dequeue().Index;
            }
        }

        return Math.Min(_lastBeyondBytes, applied);
    }
}
