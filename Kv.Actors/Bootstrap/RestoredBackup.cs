using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>A backup that a new cluster begins with: <c>kv.cluster.restore-from</c>.</summary>
internal sealed class RestoredBackup
{
    private readonly FoundingCheckpoint _checkpoint;

    private RestoredBackup(string path, IReadOnlyList<string> damaged, FoundingCheckpoint checkpoint) => (Path, Damaged, _checkpoint) = (path, damaged, checkpoint);

    /// <summary>Path of the file.</summary>
    public string Path { get; }

    /// <summary>Newer backups that were passed over, as they are damaged.</summary>
    public IReadOnlyList<string> Damaged { get; }

    /// <summary>The state that the cluster begins with.</summary>
    public StoreRoot Root => _checkpoint.Root;

    /// <summary>The store's revision in it.</summary>
    public long Revision => Root.Kv.CurrentRevision;

    /// <summary>Number of live keys in it.</summary>
    public long Keys => Root.Kv.Stats.Keys;

    /// <summary>Notes that a restore begins. Without an identity, its checkpoint could not be told from the data of a member that has lost its identity.</summary>
    public static void Begin(IDisk disk, DataDirectory directory) => SmallFile.Write(disk, NoteIn(directory), "until there is an identity\n"u8.ToArray());

    /// <summary>Removes that note, as the member has its identity.</summary>
    public static void End(IDisk disk, DataDirectory directory)
    {
        if (disk.FileExists(NoteIn(directory)))
        {
            disk.Delete(NoteIn(directory));
            disk.SyncDirectory($"{directory.Root}/member");
        }
    }

    /// <summary>Sets aside the checkpoint of a restore that a crash interrupted before the member had an identity: this start restores anew.</summary>
    public static void SetUnfinishedAside(IDisk disk, KvSettings settings, DataDirectory directory)
    {
        if (settings.RestoreFrom.Length > 0 && disk.FileExists(NoteIn(directory))
            && CheckpointFile.List(disk, directory.SnapPath, RaftActor.Id) is [{ SequenceNr: FoundingCheckpoint.SequenceNr } only])
        {
            CheckpointFile.SetAside(disk, directory.SnapPath, RaftActor.Id, only);
        }
    }

    /// <summary>Reads the backup that the settings name.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="from">The file, or a directory of backups.</param>
    /// <param name="founder">The identity that the flags give this member.</param>
    /// <exception cref="InvalidDataException">There is no backup, or it cannot be used; the message says why.</exception>
    public static RestoredBackup Read(IDisk disk, string from, MemberIdentity founder)
    {
        var owner = new BackupOwner(founder.Cluster, [.. founder.Founders.Where(member => member.Id == founder.Member).SelectMany(static member => member.PeerUrls)]);
        var ((path, _, _, _), damaged) = BackupSearch.Find(disk, from, owner);
        try
        {
            using var reader = new BoltReader(BoltSource.From(disk.Open(path, DiskOpen.Read)));
            var source = new BoltBucketSource(reader);
            var index = Math.Max(1, EtcdSchema.ReadMetadata(source).ConsistentIndex);
            return new RestoredBackup(path, damaged, FoundingCheckpoint.Create(source, founder, isRestored: true, index, term: 1, lastTerm: 1));
        }
        catch (DamagedFileException unreadable)
        {
            throw new InvalidDataException($"{path} cannot be restored: {unreadable.Message}", unreadable);
        }
    }

    /// <summary>Writes the founder's first checkpoint; it is durable when this returns.</summary>
    public void Save(IDisk disk, string directory, TimeProvider clock) => _checkpoint.Save(disk, directory, clock);

    private static string NoteIn(DataDirectory directory) => $"{directory.Root}/member/kvactors-restoring";
}
