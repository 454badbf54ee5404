using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Etcd;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>Summary of the data taken over from etcd, for the log.</summary>
/// <param name="Index">The Raft index that this member continues from.</param>
/// <param name="Term">Term of that entry.</param>
/// <param name="Revision">The store's revision.</param>
/// <param name="Keys">Live keys.</param>
internal sealed record MigratedEtcdData(ulong Index, ulong Term, long Revision, long Keys, int Leases);

/// <summary>
/// Converts an etcd data directory, created by <c>etcdctl snapshot restore</c> or left by a stopped single-member etcd, into this
/// service's format.
/// </summary>
/// <remarks>
/// The database becomes the first checkpoint. It is written beside etcd's files, which are then renamed but not changed. Only the database is
/// read, so a log with requests that the database lacks is refused. As in etcd, the ids and members come from the directory,
/// regardless of the flags.
/// </remarks>
internal static class EtcdDataMigration
{
    /// <summary>Converts the directory if etcd created it; null otherwise.</summary>
    /// <param name="settings">The settings, with the directory and the members of the cluster.</param>
    /// <param name="clock">Provides the checkpoint's timestamp.</param>
    /// <returns>A summary of the data taken over; null if there was none.</returns>
    /// <exception cref="ForeignDirectoryException">The directory cannot be converted; the message says why. Nothing was changed.</exception>
    /// <exception cref="DiskLockedException">An etcd is running on it.</exception>
    public static MigratedEtcdData? Run(IDisk disk, KvSettings settings, TimeProvider clock)
    {
        var path = settings.DataDir;
        if (!DataDirectory.IsEtcds(disk, path))
        {
            return null;
        }

        var database = $"{path}/member/snap/db";
        disk.Lock(database).Dispose();                         // etcd holds the same lock while it runs
        try
        {
            var wal = EtcdWal.Read(disk, settings.WalDir);
            using var reader = new BoltReader(BoltSource.From(disk.Open(database, DiskOpen.Read)));
            IBucketSource source = new BoltBucketSource(reader);
            var metadata = EtcdSchema.ReadMetadata(source);
            // `etcdctl snapshot restore` writes a log with only membership entries. The database then still lists the members of the saved cluster.
            var isRestored = wal.Entries.All(static entry => entry.IsConfChange);
            if (!isRestored)
            {
                CheckIsAlone(disk, path, wal, metadata);
                source = new SingleMemberDatabase(source, wal.NodeId);
            }

            CheckIsApplied(path, wal, metadata);
            var members = isRestored ? wal.AddedMembers.Select(static json => ClusterMember.FromJson(json.Span)) : EtcdMetadataMapper.MembersIn(source).All;
            var identity = new MemberIdentity(new NodeId(wal.NodeId), new ClusterId(wal.ClusterId), [.. members.OrderBy(static member => member.Id.Value)], []);
            if (!identity.InitialMembers.Any(member => member.Id == identity.Member))
            {
                throw Refused(path, $"its log belongs to member {identity.Member}, which is not among its members");
            }

            if (ForeignData.WhyOtherMember(identity, settings) is { } otherMember)
            {
                throw Refused(path, otherMember);
            }

            var last = wal.Entries.Count > 0 ? wal.Entries[^1] : new EtcdEntry(wal.SnapshotIndex, wal.SnapshotTerm, false, false);
            var index = Math.Max(1, Math.Max(last.Index, metadata.ConsistentIndex));
            var term = Math.Max(1, last.Term);
            var keys = InitialKeys.InDatabase(disk, database, reader, settings.StoreFiles, mayDiscardHistory: false);
            var checkpoint = InitialCheckpoint.Create(source, identity, isRestored, index, term, wal.Term, keys);
            using var held = disk.Lock($"{path}/member/lock");     // another start of this service may have been faster
            if (!DataDirectory.IsEtcds(disk, path))
            {
                return null;
            }

            checkpoint.Save(disk, $"{path}/member/snap", clock);
            var lineage = new Lineage(0, LineageOrigin.Restore, checkpoint.Basis).Replacing(metadata.Lineage);
            IdentityFile.Write(disk, path, identity with { Lineage = lineage, BackupSecret = RestoreSecret.Of(checkpoint.Root.Auth) });
            DataDirectory.Claim(disk, path);
            var root = checkpoint.Root;
            return new MigratedEtcdData(index, term, root.Kv.CurrentRevision, root.Kv.Stats.Keys, root.Leases.Count);
        }
        catch (Exception unreadable) when (unreadable is DamagedFileException or InvalidDataException or JsonException or KeysDoNotFitException)
        {
            throw Refused(path, unreadable.Message);
        }
    }

    /// <summary>
    /// Counts the members that both the database and Raft have. The database may list those of a cluster that it was restored from, and the log has
    /// additions that etcd rejected.
    /// </summary>
    private static void CheckIsAlone(IDisk disk, string path, EtcdWal wal, EtcdMetadata metadata)
    {
        if (metadata.Members.Count <= 1)
        {
            return;
        }

        var members = EtcdRaftMembers.Read(disk, $"{path}/member/snap", wal);
        members.IntersectWith(metadata.Members.Select(static member => member.Id));
        if (members.Count > 1)
        {
            throw Refused(path, $"it belongs to a cluster of {members.Count} members that has run: "
                + "save a snapshot with \"etcdctl snapshot save\" and restore it for each member");
        }

        if (!members.Contains(wal.NodeId))
        {
            throw Refused(path, $"its log belongs to member {new NodeId(wal.NodeId)}, which is not among its members");
        }
    }

    private static void CheckIsApplied(string path, EtcdWal wal, EtcdMetadata metadata)
    {
        var lost = wal.Entries.Where(entry => entry.Index > metadata.ConsistentIndex && entry.IsRequest).ToList();
        if (lost.Count > 0)
        {
            throw Refused(path, $"its log holds {lost.Count} requests, from index {lost[0].Index}, that its database (index {metadata.ConsistentIndex}) lacks: "
                + "start etcd on it once more and stop it with SIGTERM, or save a snapshot with \"etcdctl snapshot save\" and restore it");
        }
    }

    private static ForeignDirectoryException Refused(string path, string why) => new(path, $"it was created by etcd and cannot be taken over: {why}");
}
