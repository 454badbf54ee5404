using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>
/// Decides how much of the log stays in memory: the latest applied entries, for followers that lag, and more while a member is being sent a snapshot.
/// </summary>
/// <remarks>
/// The garbage collector promotes long-lived entries to the old generation, between the store's keys. When they are freed, they fragment the heap. A million
/// puts of 1 KiB left 600 MB of gaps with 15,000 retained entries, and none with a few. So no more entries are retained than are useful.
/// </remarks>
/// <param name="catchUpEntries">The number of applied entries that are always retained.</param>
/// <param name="snapshotBytes">The maximum size of the entries retained for a member that is being sent a snapshot; beyond it, that member needs another
/// snapshot.</param>
internal sealed class LogRetention(ulong catchUpEntries, long snapshotBytes)
{
    private const ulong StayWithoutFollowers = 64, MaxAtOnce = 1000;
    private ulong _snapshotIndex;
    private long _bytesSince;

    /// <summary>Keeps the log after a snapshot that is being sent to a member, which continues from there.</summary>
    /// <param name="index">The snapshot's last entry; 0 when no snapshot is being sent any more.</param>
    public void Hold(ulong index) => (_snapshotIndex, _bytesSince) = (index, 0);

    /// <summary>Adds up the size of committed entries, in O(entries). Does nothing unless a snapshot is being sent.</summary>
    public void Committed(LogSlice entries)
    {
        if (_snapshotIndex == 0)
        {
            return;
        }

        foreach (var entry in entries)
        {
            _bytesSince += entry.Size;
        }
    }

    /// <summary>Returns the last entry that may be dropped now; 0 until enough entries can be dropped at once.</summary>
    /// <param name="firstIndex">The first entry in the log.</param>
    /// <param name="applied">The last one that is applied.</param>
    /// <param name="isAlone">Whether the cluster has no other member.</param>
    public ulong LastObsolete(ulong firstIndex, ulong applied, bool isAlone)
    {
        var stay = isAlone ? Math.Min(catchUpEntries, StayWithoutFollowers) : catchUpEntries;
        if (applied <= firstIndex + stay + Math.Min(stay, MaxAtOnce))
        {
            return 0;
        }

        var upTo = applied - stay;
        return _snapshotIndex != 0 && _bytesSince < snapshotBytes ? Math.Min(upTo, _snapshotIndex) : upTo;
    }
}
