using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;

namespace Kv.Persistence.Incremental;

/// <summary>Replaces the older checkpoint with a copy of the newest manifest. That frees space on a disk that has no room for another checkpoint.</summary>
/// <remarks>
/// <code>
///  before   older [ A ][ B ]   newest [ B ][ C ]    the log is needed from the older one on
///  after    copy  [ B ][ C ]   newest [ B ][ C ]    A is deleted, and the log is needed only from the newest on
/// </code>
/// The result is that of two checkpoints of an idle store. At every step the newest checkpoint and the log after it are intact and durable.
/// </remarks>
internal static class FallbackCheckpoint
{
    /// <summary>Replaces the older checkpoint. No checkpoint may be in progress.</summary>
    /// <returns>Whether all checkpoints now have the newest state; false if the newest is not a manifest.</returns>
    /// <exception cref="DamagedFileException">The newest checkpoint is damaged, so the older one is needed. No file was changed.</exception>
    /// <exception cref="IOException">The disk is failing, or has no room for the copy. The log must be kept.</exception>
    public static bool Replace(SegmentDirectory files, string persistenceId)
    {
        var all = CheckpointFile.List(files.Disk, files.Path, persistenceId);
        if (all is not [{ HasSegments: true } newest, ..])
        {
            return false;
        }

        var segments = files.TryReadManifest(newest.Path) ?? throw new DamagedFileException(newest.Path, 0, "it cannot be read");
        var older = all is [_, { HasSegments: true } second, ..] ? files.TryReadManifest(second.Path) : null;
        var shared = (older ?? []).Select(static segment => segment.Name).ToHashSet();
        var isReplaced = older is not null
            && all[^1].SequenceNr == newest.SequenceNr
            && shared.SetEquals(segments.Select(static segment => segment.Name));
        if (isReplaced)
        {
            return true;
        }

        Verify(files, segments.Where(segment => !shared.Contains(segment.Name)));
        files.Disk.SyncDirectory(files.Path);                  // a checkpoint may have failed between its rename and this sync
        foreach (var entry in all.Skip(1))
        {
            CheckpointFile.Delete(files.Disk, files.Path, entry);
        }

        files.Sweep();                                         // the copy may need that space
        var copy = new CheckpointInfo(persistenceId, newest.SequenceNr, newest.Timestamp + 1);
        Copy(files, newest.Path, CheckpointFile.ManifestPath(files.Path, copy));
        return true;
    }

    private static void Verify(SegmentDirectory files, IEnumerable<SegmentInfo> segments)
    {
        var reader = new SegmentReader();
        foreach (var segment in segments)
        {
            using var file = files.Open(segment);
            file.DropCache();                                  // the cache may hold a good copy of a bad sector
            reader.Verify(file, segment);
        }
    }

    private static void Copy(SegmentDirectory files, string from, string to)
    {
        var disk = files.Disk;
        var temporary = to + ".tmp";
        try
        {
            using (var source = disk.Open(from, DiskOpen.Read))
            using (var target = disk.Open(temporary, DiskOpen.Create))
            {
                var offset = 0L;
                CheckpointFile.Read(source, 0, source.Length, piece =>
                {
                    target.Write(piece, offset);
                    offset += piece.Length;
                });
                target.Sync();
            }

            disk.Rename(temporary, to);
        }
        catch (IOException) when (disk.FileExists(temporary))
        {
            disk.Delete(temporary);
            throw;
        }

        disk.SyncDirectory(files.Path);
    }
}
