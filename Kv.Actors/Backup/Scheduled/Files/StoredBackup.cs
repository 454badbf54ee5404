using Kv.Actors.Membership;

namespace Kv.Actors.Backups;

/// <summary>A backup, as the content of its file describes it. Its checksum may not have been verified.</summary>
/// <param name="Revision">The store's revision.</param>
/// <param name="Lineage">The history that it belongs to; <see cref="Lineage.None"/> for files of etcd and of release 0.1.0.</param>
/// <param name="Members">The members of the cluster when it was written.</param>
internal sealed record StoredBackup(string Path, long Revision, Lineage Lineage, MemberSet Members)
{
    /// <summary>The parts of the file name; <c>default</c> for a file that is not named like a scheduled backup.</summary>
    public BackupFile Name { get; init; }

    /// <summary>Index of the last applied entry. It orders backups of one revision: changes to users, leases and members do not raise the revision.</summary>
    public ulong Index { get; init; }

    /// <summary>Size of the file.</summary>
    public long Bytes { get; init; }

    /// <summary>Whether it was written while the CORRUPT alarm was raised, as release 0.1.0 did.</summary>
    public bool IsSuspect { get; init; }

    /// <summary>The file name without the directory.</summary>
    public string FileName => System.IO.Path.GetFileName(Path);

    /// <summary>Its position in the history of its lineage: a later state has a higher position.</summary>
    public (long Revision, ulong Index) Position => (Revision, Index);

    /// <summary>Whether a key was ever written in its history.</summary>
    public bool HasData => Revision > 1;

    /// <summary>Whether a later lineage either has this backup's data, or was chosen over it by an operator.</summary>
    public bool IsReplacedBy(Lineage lineage) => lineage.Replaces(Lineage, Revision);
}
