using Kv.Actors.Membership;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The facts that a start has read from the data directory and the backups. A null property has not been read yet.</summary>
internal sealed record DiskFacts
{
    /// <summary>Whether etcd wrote the directory, and it has not been migrated yet.</summary>
    public bool IsEtcdDirectory { get; init; }

    /// <summary>Whether the directory is a copy that is opened only to read its data.</summary>
    public bool IsCopy { get; init; }

    /// <summary>The marker files that wait for an operator.</summary>
    public OperatorMarkers? Markers { get; init; }

    /// <summary>The identity file, and the markers about the member's data.</summary>
    public StoredIdentity? Stored { get; init; }

    /// <summary>The result of opening the log.</summary>
    public OpenedLog? Log { get; init; }

    /// <summary>Whether an earlier start asked the cluster to readmit this member, and ended before it stored the new id.</summary>
    public bool? IsRejoining { get; init; }

    /// <summary>The backup that <c>--restore-from</c> names.</summary>
    public NamedBackup? Backup { get; init; }

    /// <summary>The backups in <c>--backup-dir</c> and <c>--backup-to</c>. It stays null if a running cluster has answered first.</summary>
    public FoundBackups? EarlierBackups { get; init; }

    /// <summary>The contents of the marker files; null for a file that does not exist.</summary>
    /// <param name="InterruptedCommand">The <c>kvactors recover</c> command that did not finish.</param>
    /// <param name="Split">Why the member stopped when it met another lineage.</param>
    public sealed record OperatorMarkers(string? InterruptedCommand = null, string? Split = null);

    /// <summary>The identity of the member that owns the directory.</summary>
    /// <param name="Identity">Null if the file is missing or damaged.</param>
    /// <param name="Damage">Why the file cannot be read; null unless it is damaged.</param>
    /// <param name="Unusable">Why an earlier run gave up its data in favour of the cluster's; null if none did.</param>
    /// <param name="HasServed">Whether the last start bootstrapped by mistake, and then learned that this member had served before.</param>
    public sealed record StoredIdentity(MemberIdentity? Identity, DamagedFileException? Damage = null, string? Unusable = null, bool HasServed = false);

    /// <summary>The state of the log.</summary>
    /// <param name="After">The last event that the log may lack, because a checkpoint contains it.</param>
    /// <param name="LacksIdentity">Whether a forced start found data but no identity, so that the flags have to name the member.</param>
    /// <param name="Failure">Why the log or the checkpoints cannot be used; null if they can.</param>
    public sealed record OpenedLog(long After = 0, bool LacksIdentity = false, StorageException? Failure = null)
    {
        /// <summary>Whether a forced start has given up an unusable log, and with it the writes after the newest checkpoint.</summary>
        public bool IsReplaced { get; init; }
    }

    /// <summary>The backup to restore.</summary>
    /// <param name="Plan">The backup and the cluster that it creates; null if no backup can be used.</param>
    /// <param name="WhyNot">Why this member cannot restore it; null if it can.</param>
    public sealed record NamedBackup(RestorePlan? Plan, string? WhyNot);
}
