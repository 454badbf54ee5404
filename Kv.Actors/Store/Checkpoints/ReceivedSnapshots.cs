using Kv.Actors.Membership;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>The directory of snapshots received from a leader, each kept until a checkpoint of this member replaces it.</summary>
/// <param name="directory">The directory of the snapshots.</param>
internal sealed class ReceivedSnapshots(IDisk disk, string directory)
{
    private string? _verified;

    public string Directory => directory;

    public IDisk Disk => disk;

    /// <summary>Decides whether the values of a snapshot stay in its file; null copies all of them into memory.</summary>
    public ICheckpointStore? Checkpoints { get; init; }

    /// <summary>Returns the path of the snapshot that ends at an entry.</summary>
    public string PathOf(SnapshotMeta meta) => $"{directory}/{SnapshotFile.NameOf(meta.Index, meta.Term)}";

    /// <summary>Returns the path of the manifest of a snapshot that comes as segments.</summary>
    /// <param name="meta">The snapshot's last entry.</param>
    /// <param name="isComplete">Whether all of its segments are here.</param>
    public string ManifestOf(SnapshotMeta meta, bool isComplete = true) => $"{directory}/{ReceivedManifest.NameOf(meta.Index, meta.Term, isComplete)}";

    /// <summary>Records that a snapshot was verified while it was received, so that opening it in this run need not read all of it.</summary>
    public void MarkVerified(SnapshotMeta meta) => Volatile.Write(ref _verified, PathOf(meta));

    /// <summary>Opens a received snapshot: its manifest, or its bbolt file.</summary>
    /// <exception cref="DamagedFileException">The file differs from the received data.</exception>
    public BoltReader Open(SnapshotMeta meta)
    {
        if (disk.FileExists(ManifestOf(meta)))
        {
            return CheckpointFile.Open(disk, ManifestOf(meta)).Reader;
        }

        var path = PathOf(meta);
        return SnapshotFile.Open(disk, path, verify: path != Volatile.Read(ref _verified));
    }

    /// <summary>Reads the members that a received snapshot lists.</summary>
    /// <exception cref="LostStateException">The file is missing.</exception>
    public MemberSet MembersOf(SnapshotMeta meta)
    {
        if (!disk.FileExists(PathOf(meta)) && !disk.FileExists(ManifestOf(meta)))
        {
            throw new LostStateException(
                $"{PathOf(meta)} or {ManifestOf(meta)}, a leader's snapshot that the log continues from, is missing",
                Path.GetFullPath($"{directory}/../.."));
        }

        using var reader = Open(meta);
        return EtcdMetadataMapper.MembersIn(new BoltBucketSource(reader));
    }

    /// <summary>Removes the snapshots that recovery no longer needs: all up to the older of the two retained checkpoints.</summary>
    /// <returns>The number removed.</returns>
    public int RemoveUpTo(ulong index)
    {
        var removed = 0;
        foreach (var (path, at) in SnapshotFile.List(disk, directory).Concat(ReceivedManifest.List(disk, directory)))
        {
            if (at <= index)
            {
                disk.Delete(path);
                removed++;
            }
        }

        if (removed > 0)
        {
            Checkpoints?.Segments.Files.Sweep();
        }

        return removed;
    }
}
