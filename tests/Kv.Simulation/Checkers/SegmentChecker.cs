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

    /// <summary>The parts of a segment's name. Formatting thousands of names for each manifest would be slow.</summary>
    private static (long Revision, int Records, uint Checksum) IdentityOf(SegmentInfo segment) => (segment.First.Main, segment.Records, segment.IndexChecksum);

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
        var added = segments.ExceptBy(_previous.Select(IdentityOf), IdentityOf);
        if (_previous is [.., var last] && added.Any(segment => segment.First.CompareTo(last.Last) <= 0))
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
        foreach (var segment in segments)
        {
            var name = segment.Name;
            var problem = disk.FindDurable(directory, name) switch
            {
                null => "has no durable name",
                var (durable, current) when durable.Length != segment.Bytes || !durable.Span.SequenceEqual(current.Span) => "has bytes that are not synced",
                _ => null,
            };
            if (problem is not null && !machine.DamagedFiles.Contains(name))
            {
                Violation ??= new ViolationException($"{Rule}: n{machine.Number} renames {manifest}, and {name} {problem}");
            }
        }

        return segments;
    }
}
