using Kv.Actors.Settings;

namespace Kv.Actors.Backups;

/// <summary>Selects the backups to delete after a new one was written and verified.</summary>
/// <remarks>
/// <code>
///  own lineage         the newest stay, by count and by age; so do the new backup and all backups of a later state
///  replaced lineages   all stay until the own lineage's first backup expires; then the last good one of each stays
///  unrelated ones      all stay
/// </code>
/// In every history, the last backup taken before 90% of the keys were lost is also kept.
/// </remarks>
/// <param name="settings">How many to keep, and for how long.</param>
/// <param name="countKeys">Verifies a backup, possibly from a cache, and returns its number of keys; null if it is damaged.</param>
/// <param name="isStillGood">Reads a backup from the disk again.</param>
internal sealed class BackupRetention(BackupSettings settings, Func<StoredBackup, long?> countKeys, Func<StoredBackup, bool> isStillGood)
{
    private const int KeyLossFactor = 10;

    /// <summary>Returns the backups to delete.</summary>
    /// <param name="survey">The directory, with the new backup.</param>
    /// <param name="written">The new backup.</param>
    /// <param name="now">UTC; it may be wrong.</param>
    public List<StoredBackup> Outdated(BackupSurvey survey, StoredBackup written, DateTime now)
    {
        if (!survey.Own.Any(backup => backup.Path == written.Path))
        {
            return [];                                         // another directory was mounted here since
        }

        // Two members that write the same state at once must not delete each other's files. Both keep the survey's first backup, whatever their clocks say.
        var reached = survey.Own.Where(backup => backup.Position.CompareTo(written.Position) <= 0).ToList();
        var ranked = reached
            .OrderByDescending(backup => (backup.Path == written.Path, backup.Position, ReferenceEquals(backup, reached[0]), backup.Name.Taken <= now))
            .ToList();
        var kept = Math.Max(Unexpired(ranked, now), ranked.IndexOf(reached[0]) + 1);
        if (kept == ranked.Count)
        {
            return [];
        }

        var outdated = Thin(ranked, kept, isFirstVerified: true);
        var hasOwnLineageExpired = ranked.Skip(kept).Any(backup => backup.Lineage.Id == written.Lineage.Id);
        if (hasOwnLineageExpired)
        {
            foreach (var history in survey.Replaced.Where(static history => history.Backups.Count > 1))
            {
                var fromLastGood = history.Backups.SkipWhile(backup => countKeys(backup) is null).ToList();
                outdated.AddRange(Thin(fromLastGood, kept: 1, isFirstVerified: false));
            }
        }

        return outdated;
    }

    /// <summary>Counts the backups, starting with the newest, that are within the retention limits.</summary>
    private int Unexpired(List<StoredBackup> ranked, DateTime now)
    {
        var count = settings.Keep > 0 ? Math.Min(settings.Keep, ranked.Count) : ranked.Count;
        var firstOld = settings.KeepFor > TimeSpan.Zero ? ranked.FindIndex(backup => now - backup.Name.Taken > settings.KeepFor) : -1;
        if (firstOld < 0)
        {
            return count;
        }

        // A clock that jumps ahead makes all backups look old, so the age limit always keeps at least as many backups as are written within that age. A backup
        // that is dated in the future expires together with the backup that follows it.
        var writtenWithinAge = Math.Ceiling(settings.KeepFor / settings.Interval);
        var keptByAge = Math.Max(firstOld, writtenWithinAge);
        return (int)Math.Min(count, keptByAge);
    }

    /// <summary>Returns the backups of a history after the first <paramref name="kept"/>, except those taken just before a loss of keys.</summary>
    private List<StoredBackup> Thin(List<StoredBackup> ranked, int kept, bool isFirstVerified)
    {
        if (ranked.Count <= kept)
        {
            return [];
        }

        var newestKeys = countKeys(ranked[0]);
        if (newestKeys is not { } keys)
        {
            return [];
        }

        var outdated = ranked[kept..];
        List<StoredBackup> needed = isFirstVerified ? [] : [ranked[0]];
        var wereKeysLost = outdated.Exists(backup => countKeys(backup) > keys * KeyLossFactor);
        if (wereKeysLost)
        {
            foreach (var backup in ranked)
            {
                var earlierKeys = countKeys(backup);
                if (earlierKeys is { } more && more > keys * KeyLossFactor)
                {
                    keys = more;
                    needed.Add(backup);
                    outdated.Remove(backup);
                }
            }
        }

        if (outdated.Count == 0)
        {
            return [];
        }

        // A needed file may have been corrupted since it was verified. In that case the next round chooses another one.
        var areNeededGood = needed.TrueForAll(backup => isStillGood(backup));
        return areNeededGood ? outdated : [];
    }
}
