using System.Globalization;
using Kv.Actors.Membership;

namespace Kv.Actors.Backups;

/// <summary>The backups of one lineage. Backups without a lineage form one history for each cluster id.</summary>
/// <param name="Backups">At least one, newest first: by revision, then by index. The date only orders backups of the same state.</param>
internal sealed record BackupHistory(IReadOnlyList<StoredBackup> Backups)
{
    /// <summary>The backup with the latest state.</summary>
    public StoredBackup Newest => Backups[0];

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

    /// <summary>Returns a copy of a new lineage that replaces these backups, but no later backups of their lineages.</summary>
    /// <param name="seenAt">See <see cref="StoredBackup.ToFork"/>.</param>
    public static Lineage GiveUp(Lineage lineage, IEnumerable<StoredBackup> backups, long? seenAt = null) =>
        Of(backups).Aggregate(lineage, (sum, history) => sum.Replacing(history.Lineage, history.Newest.ToFork(seenAt)));

    /// <summary>Whether this history has replaced another one, or continues it after an upgrade.</summary>
    public bool Follows(BackupHistory other) =>
        Lineage.Id != other.Lineage.Id
        && (other.Newest.IsReplacedBy(Lineage)
            || (other.Lineage.Id == 0 && AreOne(Lineage, other.Lineage)
                && Newest.Name.Cluster == other.Newest.Name.Cluster && Newest.Revision >= other.Newest.Revision));

    /// <summary>Names the newest backup for a message.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Newest.FileName} (lineage {Lineage}, revision {Newest.Revision})");
}
