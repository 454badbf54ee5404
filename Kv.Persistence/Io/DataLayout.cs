namespace Kv.Persistence.Io;

/// <summary>The names of all <c>kvactors-*</c> files in a data directory. They are in its folder <c>member</c> unless stated otherwise.</summary>
/// <remarks>The names are part of the stored format and never change. The README of this project lists them with the other files.</remarks>
internal static class DataLayout
{
    /// <summary>The prefix of every name.</summary>
    public const string Prefix = "kvactors-";

    /// <summary>The directory's format. Written last when the directory is created.</summary>
    public const string Format = "kvactors-format";

    /// <summary>The creation times of the format file and of the one that it replaced, so that a change of format is not mistaken for a copy.</summary>
    public const string Created = "kvactors-created";

    /// <summary>The ids of the member, its cluster, its lineage and its log.</summary>
    public const string Identity = "kvactors-member";

    /// <summary>The incarnations of this member and those it knows of others. A file of the same name beside the log has the latest incarnation only.</summary>
    public const string Incarnations = "kvactors-run";

    /// <summary>The private key with which the member proves itself to its peers.</summary>
    public const string Key = "kvactors-key";

    /// <summary>The members of a protected cluster and their keys, for the time until the log is applied.</summary>
    public const string Peers = "kvactors-peers";

    /// <summary>The oldest release that can read the data.</summary>
    public const string Release = "kvactors-release";

    /// <summary>The time of each revision of the last day.</summary>
    public const string RevisionTimes = "kvactors-times";

    /// <summary>The age of a replica's data.</summary>
    public const string Replica = "kvactors-replica";

    /// <summary>Marker: the next start forces a new cluster.</summary>
    public const string ForceOrdered = "kvactors-force";

    /// <summary>Marker: <c>--force-new-cluster</c> has taken effect, and is ignored until a start without it.</summary>
    public const string ForceDone = "kvactors-forced";

    /// <summary>Marker: the next start replaces the data with that of the other members.</summary>
    public const string Unusable = "kvactors-unusable";

    /// <summary>Marker: the member has met another lineage and must not start.</summary>
    public const string Split = "kvactors-split";

    /// <summary>Marker: the last start bootstrapped by mistake.</summary>
    public const string MistakenBootstrap = "kvactors-founded";

    /// <summary>Marker: the member that is being readmitted was a learner.</summary>
    public const string Learner = "kvactors-learner";

    /// <summary>Marker: the member has asked to be admitted without data.</summary>
    public const string Rejoining = "kvactors-rejoining";

    /// <summary>Marker: a start is restoring a backup, and has not written the identity yet.</summary>
    public const string Restoring = "kvactors-restoring";

    /// <summary>Marker: a <c>kvactors recover</c> command is changing the directory.</summary>
    public const string Recovering = "kvactors-recovering";

    /// <summary>Marker: the number of the set that is being set aside.</summary>
    public const string SettingAside = "kvactors-setting-aside";

    /// <summary>Marker: the number of the set that is being put back.</summary>
    public const string PuttingBack = "kvactors-putting-back";

    /// <summary>In the log's directory: locked while the log is open.</summary>
    public const string LogLock = "kvactors-lock.wal";

    /// <summary>In the log's directory: a position up to which the log was synced.</summary>
    public const string SyncedEnd = "kvactors-synced";

    /// <summary>Returns the path of a file in a data directory's folder <c>member</c>.</summary>
    public static string PathOf(string dataDir, string name) => $"{dataDir}/member/{name}";

    /// <summary>Deletes a file in the folder <c>member</c> if it exists; the deletion is durable when this returns.</summary>
    public static void DeleteDurably(IDisk disk, string dataDir, string name)
    {
        if (disk.FileExists(PathOf(dataDir, name)))
        {
            disk.Delete(PathOf(dataDir, name));
            disk.SyncDirectory($"{dataDir}/member");
        }
    }

    /// <summary>Whether a file name is that of a segment of etcd's log.</summary>
    public static bool IsEtcdSegment(string name) => name.Length == 37 && name[16] == '-' && name.EndsWith(".wal", StringComparison.Ordinal);
}
