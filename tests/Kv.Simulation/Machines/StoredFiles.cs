using Kv.Actors.Snapshots;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Simulation.Checkers;

namespace Kv.Simulation.Machines;

/// <summary>Finds and reads the checkpoints, manifests and segments on a machine's disk, without changing it.</summary>
internal static class StoredFiles
{
    /// <summary>Suffix of a segment that is being received.</summary>
    public const string PartSuffix = SegmentInfo.Suffix + ".part";

    /// <summary>Suffix of the marker of a segment whose read has failed.</summary>
    public const string MarkerSuffix = ".damaged";

    /// <summary>Returns the directory of a machine's checkpoints.</summary>
    public static string DirectoryOf(SimMachine machine) => $"/{machine.Name}/member/snap";

    /// <summary>Returns the paths of the files that have a suffix, in ordinal order.</summary>
    public static List<string> With(SimMachine machine, string suffix) =>
        [.. machine.Disk.Files().Where(path => path.EndsWith(suffix, StringComparison.Ordinal))];

    /// <summary>Returns the paths of the checkpoints of both formats, oldest first.</summary>
    public static List<string> Checkpoints(SimMachine machine) => [.. machine.Disk.Files().Where(DurableLog.IsCheckpoint)];

    /// <summary>Returns the paths of the manifests that came from a leader and have all their segments.</summary>
    public static List<string> Received(SimMachine machine) =>
    [
        .. ReceivedManifest.List(machine.Disk, DirectoryOf(machine)).Select(static found => found.Path).Where(static path => !ReceivedManifest.IsPartial(path)),
    ];

    /// <summary>Decodes the list of segments from the bytes of an intact manifest.</summary>
    public static List<SegmentInfo> ParseManifest(string path, ReadOnlyMemory<byte> bytes)
    {
        using var reader = new BoltReader(BoltSource.From(bytes[..^CheckpointFile.TrailerBytes], path));
        return SegmentManifest.Read(reader);
    }

    /// <summary>Reads the member's own and received manifests, those of the newest state last.</summary>
    /// <returns>The segments of each; null for a damaged manifest, which comes first.</returns>
    public static List<List<SegmentInfo>?> Manifests(SimMachine machine) =>
    [
        .. Received(machine).Concat(Checkpoints(machine).Where(CheckpointFile.IsManifest)).Select(path => Read(machine, path))
            .OrderBy(static manifest => manifest.Index).Select(static manifest => manifest.Segments),
    ];

    /// <summary>Whether a segment's file has its index and all live values.</summary>
    public static bool IsIntact(SimMachine machine, SegmentInfo segment)
    {
        try
        {
            using var file = new SegmentDirectory(machine.Disk, DirectoryOf(machine)).Open(segment);
            new SegmentReader().Verify(file, segment);
            return true;
        }
        catch (DamagedFileException)
        {
            return false;
        }
    }

    private static (ulong Index, List<SegmentInfo>? Segments) Read(SimMachine machine, string path)
    {
        try
        {
            using var manifest = CheckpointFile.Open(machine.Disk, path);
            return (NodeCheckpoint.ReadRaft(manifest).Meta.Index, SegmentManifest.Read(manifest.Reader));
        }
        catch (DamagedFileException)
        {
            return (0, null);
        }
    }
}
