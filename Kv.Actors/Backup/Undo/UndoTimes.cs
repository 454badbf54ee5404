using Kv.Actors.Adapters.Shared;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Node;
using Kv.Actors.State;

namespace Kv.Actors.Undo;

/// <summary>The revision that an undo returns to.</summary>
/// <param name="Note">Tells the user that it may be earlier than the requested time; null if it is exact.</param>
internal sealed record UndoTarget(long Revision, string? Note = null);

/// <summary>Finds the revision of a time: exactly in the continuous backup, or else approximately in the member's samples.</summary>
internal static class UndoTimes
{
    /// <summary>The oldest sample that stands for a time. After a longer gap the member was not running, and an undo would take back unknown writes.</summary>
    private static readonly long _maxGapMs = (long)(3 * MemberInsight.NoteInterval).TotalMilliseconds;

    /// <summary>The timeout for the backup, if a sample can answer instead.</summary>
    private static readonly TimeSpan _backupTimeout = TimeSpan.FromSeconds(10);

    /// <param name="time">In milliseconds since 1970.</param>
    /// <param name="backup">Null if the member has no continuous backup.</param>
    /// <param name="clock">Limits the wait for the backup.</param>
    /// <param name="cancel">Cancelled when the caller has gone.</param>
    public static async Task<AdapterResult<UndoTarget>> FindAsync(
        long time, IPastStates? backup, RevisionTimes samples, TimeProvider clock, CancellationToken cancel)
    {
        var why = "It has no continuous backup (--backup-to).";
        var recent = samples.At(time) is { } found && time - found.At <= _maxGapMs ? found : (RevisionNote?)null;
        if (backup is not null)
        {
            try
            {
                var timeout = recent is null ? Timeout.InfiniteTimeSpan : _backupTimeout;
                var revision = await backup.FindRevisionAsync(time, cancel).WaitAsync(timeout, clock, cancel).ConfigureAwait(false);
                if (!(samples.At(time)?.Revision > revision))
                {
                    return new UndoTarget(revision);
                }

                why = "Its backup has later times for those writes, because they were uploaded late.";
            }
            catch (Exception failure) when (failure is InvalidDataException or IOException or TimeoutException)
            {
                why = $"Its backup could not tell: {RestoreRefusal.MessageOf(failure, "--to")}";
            }
        }

        return recent is { } sample
            ? new UndoTarget(
                sample.Revision,
                $"Revision {sample.Revision} was current up to {(time - sample.At + 999) / 1000} s before the requested time, so the writes of those seconds "
                + $"are undone too. The member records the revision every {(int)MemberInsight.NoteInterval.TotalSeconds} s. {why}")
            : new UndoError(
                UndoErrorKind.Unreachable, $"this member has no record of the revision at that time; give a revision, or ask another member. {why}");
    }
}
