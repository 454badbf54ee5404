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
///  a leader's snapshot after the checkpoint    the same, because the log continues from it
///  only values of a segment that both list     a member that is alone starts: see <see cref="DamageTolerance"/>
/// </code>
/// The indexes are verified. Values are verified if the start is going to read them all, or if a read of their segment has stopped the node.
/// </remarks>
internal static class DamagedManifests
{
    /// <summary>Implements <see cref="ICheckpointStore.SetDamagedAside"/>.</summary>
    public static IReadOnlyList<string> SetAside(SegmentStore store, string persistenceId, long leastSequenceNr, DamageTolerance tolerance)
    {
        var disk = store.Files.Disk;
        var directory = store.Files.Path;
        var damaged = new List<(CheckpointFile.Entry Entry, DamagedFileException Damage)>();
        CheckpointFile.Entry? usable = null;
        foreach (var entry in CheckpointFile.List(disk, directory, persistenceId))
        {
            // A checkpoint that the member could start from is given up only for one whose values are intact.
            var readsAllValues = tolerance.IsSalvage || damaged.Exists(newer => tolerance.Accepts(store.Files, newer.Entry.Path));
            var damage = entry.HasSegments ? FindDamage(store, entry.Path, readsAllValues) : null;
            if (damage is null)
            {
                usable = entry;                                // the snapshot store verifies a file of format 1
                break;
            }

            damaged.Add((entry, damage));
        }

        var hasFallback = (usable?.SequenceNr ?? 0) >= leastSequenceNr;
        if (damaged.Count > 0 && !hasFallback)
        {
            var oldest = Math.Min(leastSequenceNr, damaged[0].Entry.SequenceNr);
            var accepted = damaged.FindIndex(bad => bad.Entry.SequenceNr >= oldest && tolerance.Accepts(store.Files, bad.Entry.Path));
            if (accepted < 0)
            {
                throw damaged[0].Damage;
            }

            usable = damaged[accepted].Entry;
            damaged = damaged[..accepted];
        }

        var isLogGivenUp = leastSequenceNr == long.MaxValue;
        if (!isLogGivenUp && FindReceivedDamage(store, usable) is { } received)
        {
            throw received;
        }

        if (damaged.Count == 0 && usable is { } only && LacksSuccessor(store, persistenceId, only, leastSequenceNr))
        {
            return [$"the newest checkpoint seems to have been deleted: starting from {only.Path} and the log, which have the same state"];
        }

        var warnings = new List<string>();
        foreach (var (entry, damage) in damaged)
        {
            var keptAs = CheckpointFile.SetAside(disk, directory, persistenceId, entry);
            warnings.Add($"skipping checkpoint {entry.Path} in favor of the next older one, and keeping it as {keptAs}: {damage.Message}");
        }

        return warnings;
    }

    /// <summary>Whether a later manifest is missing. The log is truncated up to a checkpoint only after the next one was saved.</summary>
    /// <remarks>The log of a restored member begins at its initial checkpoint. A manifest that was set aside has had its warning.</remarks>
    private static bool LacksSuccessor(SegmentStore store, string persistenceId, CheckpointFile.Entry newest, long leastSequenceNr)
    {
        var isLaterManifest = newest is { HasSegments: true, SequenceNr: > ICheckpointStore.InitialSequenceNr };
        if (!isLaterManifest || newest.SequenceNr != leastSequenceNr)
        {
            return false;
        }

        var checkpoints = CheckpointFile.List(store.Files.Disk, store.Files.Path, persistenceId);
        if (checkpoints.Count != 1)
        {
            return false;
        }

        var setAside = CheckpointFile.ListBroken(store.Files.Disk, store.Files.Path, persistenceId);
        return !setAside.Any(broken => broken.SequenceNr >= newest.SequenceNr);
    }

    /// <summary>Verifies the leader's snapshots that are newer than a checkpoint. The log after that checkpoint may continue from them.</summary>
    private static DamagedFileException? FindReceivedDamage(SegmentStore store, CheckpointFile.Entry? checkpoint)
    {
        var received = ReceivedManifest.List(store.Files.Disk, store.Files.Path).FindAll(static found => !ReceivedManifest.IsPartial(found.Path));
        var index = 0UL;
        if (received.Count > 0 && checkpoint is { HasSegments: true, Path: var path })
        {
            using var manifest = CheckpointFile.Open(store.Files.Disk, path);
            index = NodeCheckpoint.ReadRaft(manifest).Meta.Index;
        }

        foreach (var found in received)
        {
            if (found.Index > index && FindDamage(store, found.Path) is { } damage)
            {
                return damage;
            }
        }

        return null;
    }

    private static DamagedFileException? FindDamage(SegmentStore store, string path, bool readsAllValues = false)
    {
        try
        {
            using var manifest = CheckpointFile.Open(store.Files.Disk, path);
            var segments = SegmentManifest.Read(manifest.Reader);
            var verifiesValues = readsAllValues || segments.Sum(static segment => segment.LiveWeight) <= store.Limits.MemoryBytes;
            store.Files.Verify(segments, verifiesValues);
            return null;
        }
        catch (DamagedFileException damage)
        {
            return damage;
        }
    }
}
