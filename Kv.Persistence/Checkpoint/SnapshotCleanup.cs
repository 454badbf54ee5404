using Kv.Persistence.Io;

namespace Kv.Persistence.Checkpoint;

/// <summary>Deletes the files that an earlier run of the process left unfinished in its snapshot directory.</summary>
public static class SnapshotCleanup
{
    /// <summary>Deletes checkpoints that were being saved and snapshots that were being sent. Call this when neither can be in progress.</summary>
    /// <remarks>A partly received snapshot stays: its transfer is continued.</remarks>
    public static void RemoveLeftovers(IDisk disk, string directory)
    {
        ArgumentNullException.ThrowIfNull(disk);
        foreach (var name in disk.List(directory))
        {
            if (name.EndsWith(CheckpointFile.Temporary, StringComparison.Ordinal) || name.EndsWith(SnapshotFile.OutgoingSuffix, StringComparison.Ordinal))
            {
                disk.Delete($"{directory}/{name}");
            }
        }
    }
}
