using System.Globalization;
using Kv.Actors.Membership;

namespace Kv.Actors.Backups;

/// <summary>The backups of one lineage. Backups without a lineage form one history for each cluster id.</summary>
/// <param name="Backups">At least one, newest first: by revision, then by index. The date only orders backups of the same state.</param>
internal sealed record BackupHistory(IReadOnlyList<StoredBackup> Backups)
{
    /// <summary>The backup with the latest state.</summary>
    public StoredBackup Newest => Backups[0];

    /// <summary>The lineage.</summary>
    public Lineage Lineage => Newest.Lineage;

    /// <summary>Groups backups. A lineage comes before those that it replaces, which have fewer ancestors.</summary>
    public static List<BackupHistory> Of(IEnumerable<StoredBackup> backups) =>
    [
        .. backups.GroupBy(static backup => (backup.Lineage.Id, backup.Lineage.Id == 0 ? backup.Name.Cluster.Value : 0))
            .Select(static group => new BackupHistory([.. group.OrderByDescending(static backup => (backup.Position, backup.Name.Taken))]))
            .OrderByDescending(static history => (history.Lineage.Ancestors.Length, history.Lineage.Id != 0, history.Newest.Revision)),
    ];

    /// <summary>
    /// Whether the revisions of two lineages are comparable: the lineages are equal, or one was assigned to data without a lineage during an upgrade.
    /// </summary>
    public static bool AreOne(Lineage a, Lineage b) =>
        a.Id == b.Id || ((a.Id == 0 || b.Id == 0) && a.Origin == LineageOrigin.Update && b.Origin == LineageOrigin.Update);

    /// <summary>Returns a new lineage that also replaces the lineages of the backups that an operator has chosen to give up.</summary>
    /// <remarks>
    /// A lineage that the member knows only from these backups may still be running elsewhere. It is replaced only up to the newest of them,
    /// so that the backups it writes later are not given up unseen.
    /// </remarks>
    /// <param name="lineage">The new lineage.</param>
    /// <param name="givenUp">Backups with later data than the new lineage starts with.</param>
    /// <param name="own">The lineages of the member's own data and of the restored backup, which are replaced completely.</param>
    public static Lineage GiveUp(Lineage lineage, IReadOnlyList<StoredBackup> givenUp, IReadOnlyList<Lineage> own)
    {
        var elsewhere = Of(givenUp).Where(history => history.Lineage.Id != 0 && own.All(known => known.Id != history.Lineage.Id));
        return lineage.Replacing([.. givenUp.Select(static backup => backup.Lineage)]) with
        {
            Forks = [.. lineage.Forks, .. elsewhere.Select(static history => (history.Lineage.Id, history.Newest.Revision))],
        };
    }

    /// <summary>Whether this history has replaced another one, or continues it after an upgrade.</summary>
    public bool Follows(BackupHistory other) =>
        Lineage.Id != other.Lineage.Id
        && (other.Newest.IsReplacedBy(Lineage)
            || (other.Lineage.Id == 0 && AreOne(Lineage, other.Lineage)
                && Newest.Name.Cluster == other.Newest.Name.Cluster && Newest.Revision >= other.Newest.Revision));

    /// <summary>Names the newest backup for a message.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Newest.FileName} (lineage {Lineage}, revision {Newest.Revision})");
}
