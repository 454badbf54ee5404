using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>Verifies manifests and their segments before a start, and falls back to the older checkpoint if that loses nothing.</summary>
/// <remarks>
/// <code>
///  damaged                                     result
///  the newest manifest                         it is set aside: the older checkpoint and the log have the same state
///  a segment that only the newest one lists    the same
///  a segment that both list                    no file is changed, and the start is refused or the member is repaired
/// </code>
/// The indexes are verified. Values are verified if the start is going to read them into memory, or if a read of their segment has failed.
/// </remarks>
internal static class DamagedManifests
{
    /// <summary>Implements <see cref="ICheckpointStore.SetDamagedAside"/>.</summary>
    public static IReadOnlyList<string> SetAside(SegmentStore store, string persistenceId, long leastSequenceNr)
    {
        var (disk, directory) = (store.Files.Disk, store.Files.Path);
        var damaged = new List<(CheckpointFile.Entry Entry, DamagedFileException Damage)>();
        var usable = 0L;
        foreach (var entry in CheckpointFile.List(disk, directory, persistenceId))
        {
            if (!entry.HasSegments || FindDamage(store, entry.Path) is not { } damage)
            {
                usable = entry.SequenceNr;                     // the snapshot store verifies a file of format 1
                break;
            }

            damaged.Add((entry, damage));
        }

        if (damaged is not [var (_, first), ..])
        {
            return [];
        }

        // The log after the older checkpoint may continue from a leader's snapshot.
        if (usable < leastSequenceNr
            || ReceivedManifest.List(disk, directory).Exists(other => !ReceivedManifest.IsPartial(other.Path) && FindDamage(store, other.Path) is not null))
        {
            throw first;
        }

        return [.. damaged.Select(bad => $"skipping checkpoint {bad.Entry.Path} in favor of the next older one, and keeping it as "
            + $"{CheckpointFile.SetAside(disk, directory, persistenceId, bad.Entry)}: {bad.Damage.Message}")];
    }

    private static DamagedFileException? FindDamage(SegmentStore store, string path)
    {
        try
        {
            using var manifest = CheckpointFile.Open(store.Files.Disk, path);
            var segments = SegmentManifest.Read(manifest.Reader);
            store.Files.Verify(segments, readsAllValues: segments.Sum(static segment => segment.LiveWeight) <= store.Limits.MemoryBytes);
            return null;
        }
        catch (DamagedFileException damage)
        {
            return damage;
        }
    }
}
