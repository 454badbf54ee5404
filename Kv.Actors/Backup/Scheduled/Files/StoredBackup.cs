using Kv.Actors.Membership;

namespace Kv.Actors.Backups;

/// <summary>A backup, as the content of its file describes it. Its checksum may not have been verified.</summary>
/// <param name="Revision">The store's revision.</param>
/// <param name="Lineage">The history that it belongs to; <see cref="Lineage.None"/> for files of etcd and of release 0.1.0.</param>
/// <param name="Members">The members of the cluster when it was written.</param>
internal sealed record StoredBackup(string Path, long Revision, Lineage Lineage, MemberSet Members)
{
    /// <summary>Limits the entries that a wrong clock on a restoring member can give up without having seen them.</summary>
    private const long MaxUnseenMilliseconds = 60_000;

    /// <summary>The parts of the file name; <c>default</c> for a file that is not named like a scheduled backup.</summary>
    public BackupFile Name { get; init; }

    /// <summary>Index of the last applied entry. It orders backups of one revision: changes to users, leases and members do not raise the revision.</summary>
    public ulong Index { get; init; }

    /// <summary>For a state of a continuous backup, when its last entry was applied, in Unix milliseconds. Null for a file.</summary>
    public long? AppliedAt { get; init; }

    /// <summary>For the end of a timeline, the last time at which its cluster is known to have served, in Unix milliseconds. Null if unknown.</summary>
    public long? ServedAt { get; init; }

    /// <summary>Size of the file.</summary>
    public long Bytes { get; init; }

    /// <summary>Id of the key that encrypts the file; null for a plain file.</summary>
    public uint? Key { get; init; }

    /// <summary>See <see cref="State.RestoreSecret"/>. For a continuous backup it is that of a base, which may be outdated.</summary>
    public string Secret { get; init; } = "";

    /// <summary>Whether it was written while the CORRUPT alarm was raised, as release 0.1.0 did.</summary>
    public bool IsSuspect { get; init; }

    /// <summary>The file name without the directory.</summary>
    public string FileName => System.IO.Path.GetFileName(Path);

    /// <summary>Its position in the history of its lineage: a later state has a higher position.</summary>
    public (long Revision, ulong Index) Position => (Revision, Index);

    /// <summary>Whether a key was ever written in its history.</summary>
    public bool HasData => Revision > 1;

    /// <summary>Whether a later lineage either has this backup's data, or was chosen over it by an operator.</summary>
    public bool IsReplacedBy(Lineage lineage)
    {
        var fork = lineage.ForkFrom(Lineage.Id);
        var hasServedSince = ServedAt > fork.ServedAt && ServedAt > fork.Time;
        return lineage.Replaces(Lineage, Revision) && !HasEntriesAfter(fork) && !hasServedSince;
    }

    /// <summary>Returns the fork of a lineage that replaces this backup.</summary>
    /// <param name="seenAt">When the restore looked at the backups, in Unix milliseconds; null for the creation of the new lineage.</param>
    public LineageFork ToFork(long? seenAt)
    {
        var latest = AppliedAt + MaxUnseenMilliseconds;
        return new LineageFork(Lineage.Id, Revision)
        {
            Index = Index,
            Time = latest < seenAt ? latest : seenAt,
            ServedAt = ServedAt > AppliedAt ? ServedAt : AppliedAt,
        };
    }

    private bool HasEntriesAfter(LineageFork fork)
    {
        // Without a lineage, the indexes may be those of any history.
        if (Lineage.Id == 0 || Index <= fork.Index)
        {
            return false;
        }

        if (AppliedAt is { } applied)
        {
            return applied > fork.Time;
        }

        // A file's date says nothing about the age of its entries, so it counts only together with an index.
        return fork.Index > 0 && Name.TakenMilliseconds > fork.Time;
    }
}
