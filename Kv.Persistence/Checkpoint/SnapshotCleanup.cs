using Kv.Persistence.Io;

namespace Kv.Persistence.Checkpoint;

/// <summary>Deletes the files that an earlier run of the process left unfinished in its snapshot directory.</summary>
public static class SnapshotCleanup
{
    /// <summary>Suffixes of a manifest and of a segment that are being written.</summary>
    internal const string ManifestTemporary = CheckpointFile.ManifestSuffix + ".tmp", SegmentTemporary = ".kvseg.tmp";

    private static readonly string[] _suffixes = [CheckpointFile.Temporary, SnapshotFile.OutgoingSuffix, ManifestTemporary, SegmentTemporary];

    /// <summary>Deletes checkpoints that were being saved and snapshots that were being sent. Call this when neither can be in progress.</summary>
    /// <remarks>A partly received snapshot stays: its transfer is continued.</remarks>
    public static void RemoveLeftovers(IDisk disk, string directory)
    {
        ArgumentNullException.ThrowIfNull(disk);
        foreach (var name in disk.List(directory))
        {
            if (Array.Exists(_suffixes, suffix => name.EndsWith(suffix, StringComparison.Ordinal)))
            {
                disk.Delete($"{directory}/{name}");
            }
        }
    }
}
