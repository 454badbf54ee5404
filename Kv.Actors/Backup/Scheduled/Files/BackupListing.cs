using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>The verified content of a backup directory, as <c>kvactors backups</c> prints it.</summary>
/// <param name="Lineages">The good backups. A lineage comes before those that it has replaced.</param>
/// <param name="Problems">The name of each backup that is damaged or cannot be read, with the reason.</param>
/// <param name="Refusals">For each cluster whose restore from this directory would be refused, the reason.</param>
/// <param name="Ignored">The names of entries that are not scheduled backups.</param>
public sealed record BackupListing(
    IReadOnlyList<BackupListing.Group> Lineages, IReadOnlyList<(string Name, string Reason)> Problems, IReadOnlyList<string> Refusals,
    IReadOnlyList<string> Ignored)
{
    /// <summary>Lists a directory, and reads every backup in it in full.</summary>
    /// <exception cref="IOException">The directory is missing or cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not read the directory.</exception>
    public static BackupListing Read(IDisk disk, string directory) => Read(disk, directory, BackupKeys.None);

    /// <summary>Like <see cref="Read(IDisk, string)"/>, with the keys of the encrypted files.</summary>
    internal static BackupListing Read(IDisk disk, string directory, BackupKeys backupKeys)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(directory);
        if (!disk.DirectoryExists(directory))
        {
            throw new DirectoryNotFoundException(disk.FileExists(directory) ? "it is a file, not a directory" : "it does not exist");
        }

        var catalog = new BackupCatalog(disk, directory) { Keys = backupKeys };
        catalog.Refresh();
        var keys = catalog.Usable.ToList().ToDictionary(static backup => backup.Path, backup => catalog.Verify(backup));
        catalog.Refresh();                                     // a running member may have deleted a file meanwhile
        var histories = BackupHistory.Of(catalog.Usable.ToList().Where(backup => (keys[backup.Path] = catalog.Verify(backup)) is not null));
        var (chosen, refusals) = (new HashSet<string>(), new List<string>());
        foreach (var history in histories.Where(history => !histories.Exists(other => other.Follows(history))))
        {
            try
            {
                chosen.Add(BackupSearch.Choose(catalog, OwnerOf(history.Newest)).Backup.Path);
            }
            catch (InvalidDataException refused)
            {
                refusals.Add(refused.Message);
            }
        }

        Item ItemOf(StoredBackup backup) => new(
            backup.FileName, backup.Revision, backup.Name.Taken, backup.Bytes, keys[backup.Path]!.Value, [.. backup.Members.All], chosen.Contains(backup.Path))
        {
            EncryptionKey = backup.Key ?? BackupKeys.NoKey,
        };
        return new BackupListing(
            [.. histories.Select(history => new Group(Describe(history.Newest.Name.Cluster, history.Lineage), [.. history.Backups.Select(ItemOf)]))],
            [.. catalog.Entries.Where(static entry => entry.Problem is not null).Select(static entry => (entry.FileName, entry.Problem!))],
            [.. refusals.Distinct()],
            [.. disk.List(directory).Where(static name => !BackupFile.TryParse(name, out _))]);
    }

    /// <summary>Describes a member of the cluster that wrote a backup.</summary>
    internal static BackupOwner OwnerOf(StoredBackup backup) =>
        new(backup.Name.Cluster, [.. backup.Members.All.SelectMany(static member => member.PeerUrls)]) { Token = backup.Lineage.Token };

    /// <summary>Names a cluster and a lineage, and says how the lineage began.</summary>
    internal static string Describe(ClusterId cluster, Lineage lineage)
    {
        var origin = lineage.Origin switch
        {
            LineageOrigin.Update => lineage.Id == 0 ? "written before the cluster had a lineage" : "continues the backups without a lineage",
            LineageOrigin.Bootstrap => "bootstrapped empty",
            LineageOrigin.Forced => "forced from one member's data",
            _ => "restored",
        };
        var ancestors = lineage.Ancestors.IsEmpty ? "" : $", replaces {string.Join(' ', lineage.Ancestors.Select(static id => $"{id:x16}"))}";
        return $"cluster {cluster.Value:x16}, lineage {lineage} ({origin}{ancestors})";
    }

    /// <summary>The backups of one lineage.</summary>
    /// <param name="Title">Names the cluster and the lineage, and says how the lineage began.</param>
    /// <param name="Backups">Highest revision first.</param>
    public sealed record Group(string Title, IReadOnlyList<Item> Backups);

    /// <summary>A good backup.</summary>
    /// <param name="Name">The file name.</param>
    /// <param name="Revision">The store's revision.</param>
    /// <param name="Taken">When the backup started, by the writer's clock.</param>
    /// <param name="Bytes">Size of the file.</param>
    /// <param name="Keys">Number of live keys.</param>
    /// <param name="Members">The cluster's members at that time.</param>
    /// <param name="IsChosen">Whether a restore of its cluster from the directory would choose this file.</param>
    public sealed record Item(string Name, long Revision, DateTimeOffset Taken, long Bytes, long Keys, IReadOnlyList<ClusterMember> Members, bool IsChosen)
    {
        /// <summary>Id of the key that encrypts the file; <see cref="BackupKeys.NoKey"/> for a plain file.</summary>
        internal uint EncryptionKey { get; init; }
    }
}
