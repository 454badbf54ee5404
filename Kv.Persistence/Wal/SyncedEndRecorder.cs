using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>Keeps the <see cref="SyncedEnd"/> of an open log up to date. For one thread at a time.</summary>
/// <remarks>A run that writes no record to an existing log leaves the file alone, so a refused start changes nothing. A failure is only reported.</remarks>
internal sealed class SyncedEndRecorder(IDisk disk, WalLog log, IWalObserver? observer)
{
    private readonly WalPosition _opened = log.Next;
    private WalPosition _recorded = log.Recovery.Segments == 0 ? default : log.Next;
    private bool _isFailing;

    /// <summary>Records the end if it has moved.</summary>
    public void Update()
    {
        var end = log.Next;

        // Without syncs, this file could reach the disk before the records.
        if (end != _recorded && disk is not UnsyncedDisk)
        {
            Record(end, isClosed: false);
        }
    }

    /// <summary>Records the end after the last write.</summary>
    public void Close()
    {
        if (log.Next != _opened)
        {
            Record(log.Next, isClosed: true);
        }
    }

    private void Record(WalPosition position, bool isClosed)
    {
        var end = new SyncedEnd(log.LogId, position.Sequence, position.Offset);
        try
        {
            if (isClosed)
            {
                end.WriteClosed(disk, log.Directory);
            }
            else
            {
                end.WriteOpen(disk, log.Directory);
            }

            (_recorded, _isFailing) = (position, false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            if (!_isFailing)
            {
                _isFailing = true;
                observer?.RecordingEndFailed(failure);
            }
        }
    }
}
