using Kv.Actors.Membership;
using Kv.Actors.State;

namespace Kv.Actors.Backups;

/// <summary>The backups in a directory, sorted by how they relate to a running member. Those of other clusters are left out.</summary>
/// <param name="Own">Backups of the member's lineage, and those without a lineage that it continues; newest first.</param>
/// <param name="Replaced">Histories that the member's lineage has replaced.</param>
/// <param name="Unrelated">Histories of this cluster that the member does not descend from, also within its lineage. They are never deleted.</param>
internal sealed record BackupSurvey(IReadOnlyList<StoredBackup> Own, IReadOnlyList<BackupHistory> Replaced, IReadOnlyList<BackupHistory> Unrelated)
{
    /// <summary>Sorts backups.</summary>
    /// <param name="backups">All backups in the directory that are not known to be damaged.</param>
    /// <param name="log">See <see cref="BackupFile.Log"/>.</param>
    /// <param name="now">UTC.</param>
    public static BackupSurvey Of(IEnumerable<StoredBackup> backups, BackupOwner owner, string log, StoreRoot state, DateTime now)
    {
        var (lineage, revision) = (state.Lineage, state.Kv.CurrentRevision);
        bool HasOtherLog(StoredBackup backup) => backup.Name.Log.Length > 0 && backup.Name.Log != log;
        var (own, rest) = (new List<StoredBackup>(), new List<StoredBackup>());
        foreach (var backup in backups)
        {
            if (backup.Lineage.Id == 0 && lineage.Origin == LineageOrigin.Update)
            {
                // Without a lineage, only the file name identifies the owner. A revision that this lineage has not reached is from before a restore.
                if (owner.Owns(backup.Name) && !HasOtherLog(backup))
                {
                    (lineage.Id == 0 || backup.Revision <= revision ? own : rest).Add(backup);
                }
            }
            else if (backup.Lineage.Id != 0 && backup.Lineage.Id == lineage.Id)
            {
                var hasLostWrites = state.Kv.Skipped.Contains(backup.Revision);
                (hasLostWrites ? rest : own).Add(backup);
            }
            else if (owner.Owns(backup))
            {
                rest.Add(backup);
            }
        }

        // Another single member with the same URLs shares the directory if it has written here since this lineage began.
        var began = lineage.CreatedAt > 0 ? (Int128)DateTime.UnixEpoch.Ticks + ((Int128)lineage.CreatedAt * TimeSpan.TicksPerMillisecond) : long.MaxValue;
        began = own.Aggregate(began, static (first, backup) => Int128.Min(first, backup.Name.Taken.Ticks));
        bool IsNeighbor(BackupHistory history) =>
            HasOtherLog(history.Newest) && history.Newest.Name.Taken.Ticks > began && history.Newest.Name.Taken <= now
                && !history.Lineage.Ancestors.Contains(lineage.Id);
        var others = rest.GroupBy(static backup => backup.Lineage.Id == 0 ? backup.Name.Log : "").SelectMany(BackupHistory.Of)
            .Where(history => !IsNeighbor(history)).ToLookup(history => history.Newest.IsReplacedBy(lineage));
        return new BackupSurvey([.. own.OrderByDescending(static backup => (backup.Position, backup.Name.Taken))], [.. others[true]], [.. others[false]]);
    }
}
