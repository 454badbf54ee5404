using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Checkers;

/// <summary>Checks that a manifest gets its final name only when all of its segments are durable, and counts what happens to a machine's segments.</summary>
internal sealed class SegmentChecker(SimMachine machine)
{
    /// <summary>The start of this checker's messages.</summary>
    public const string Rule = "manifest ahead of its segments";

    private List<SegmentInfo> _previous = [];

    /// <summary>The first violation. It is not thrown within the disk operation, because the member would treat it as a failure of its disk.</summary>
    public ViolationException? Violation { get; private set; }

    /// <summary>Called before each change of the machine's disk.</summary>
    public void Observe(string path, string what, long length)
    {
        if (machine.Process?.Raft is null)
        {
            return;                                            // a start renames manifests only to set them aside, or for a restored backup
        }

        if (what == "set length" && length > 0 && path.EndsWith(StoredFiles.PartSuffix, StringComparison.Ordinal))
        {
            machine.World.Count(StorageEvents.TransferResumed);
        }
        else if (what == "rename" && ReceivedManifest.IsPartial(path))
        {
            _previous = Check(path);
            machine.World.Count(StorageEvents.SegmentsReceived);
        }
        else if (what == "rename" && path.EndsWith(".tmp", StringComparison.Ordinal) && DurableLog.IsCheckpoint(path[..^4]))
        {
            Stored(path);
        }
    }

    private void Stored(string temporary)
    {
        var world = machine.World;
        if (!CheckpointFile.IsManifest(temporary[..^4]))
        {
            world.Count(StorageEvents.Format1Checkpoint);
            return;
        }

        var segments = Check(temporary);
        world.Count(StorageEvents.Manifest);
        if (StoredFiles.Checkpoints(machine) is [.., var newest] && !CheckpointFile.IsManifest(newest))
        {
            world.Count(StorageEvents.Migration);
        }

        // New records follow all earlier ones, so a new segment that begins before the previous end replaces older segments.
        if (_previous is [.., var last] && segments.Exists(each => each.First.CompareTo(last.Last) <= 0 && !_previous.Exists(old => old.Name == each.Name)))
        {
            world.Count(StorageEvents.Rewrite);
        }

        if (machine.Process?.Node is { } node
            && StateOf.Keys(node.PublishedState.Current.Kv).Any(static kv => kv.InFile?.Path.EndsWith(SegmentInfo.Suffix, StringComparison.Ordinal) == true))
        {
            world.Count(StorageEvents.ValuesInSegments);
        }

        _previous = segments;
    }

    private List<SegmentInfo> Check(string manifest)
    {
        var (disk, directory) = (machine.Disk, StoredFiles.DirectoryOf(machine));
        var segments = StoredFiles.ParseManifest(manifest, disk.ReadAll(manifest));
        var durable = disk.DurableFiles(directory).ToDictionary(static file => file.Name, static file => file.Bytes, StringComparer.Ordinal);
        foreach (var segment in segments.Where(segment => !machine.DamagedFiles.Contains(segment.Name)))
        {
            var path = $"{directory}/{segment.Name}";
            var problem = !durable.TryGetValue(segment.Name, out var bytes) || !disk.FileExists(path) ? "has no durable name"
                : bytes.Length != segment.Bytes || !bytes.Span.SequenceEqual(disk.ReadAll(path)) ? "has bytes that are not synced"
                : null;
            if (problem is not null)
            {
                Violation ??= new ViolationException($"{Rule}: n{machine.Number} renames {manifest}, and {segment.Name} {problem}");
            }
        }

        return segments;
    }
}
