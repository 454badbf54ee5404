using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Actors.Tests.Node;

/// <summary>Makes directories of data format 1, which a node writes only while its cluster has a member of an older release.</summary>
internal static class Format1Directory
{
    /// <summary>Replaces the manifests and segments of a stopped node with bbolt files of the same states.</summary>
    public static void Convert(string dataDir)
    {
        var (disk, snap) = (PhysicalDisk.Instance, $"{dataDir}/member/snap");
        foreach (var entry in CheckpointFile.List(disk, snap, RaftActor.Id).DistinctBy(static entry => entry.SequenceNr))
        {
            var file = CheckpointFile.Open(disk, entry.Path);
            using var recovered = ICheckpointStore.For(disk, snap, RaftActor.Id).Open(file);
            var root = recovered.Load(new StateMachine(new NodeId(1), 0), BackgroundExecutor.Threads).Root;
            CheckpointFile.Write(disk, snap, file.Info, new NodeCheckpoint(root, recovered.Raft).WriteTo);      // deletes the manifests of that number
        }

        Array.ForEach(Directory.GetFiles(snap, "*.kvseg"), File.Delete);
    }
}
