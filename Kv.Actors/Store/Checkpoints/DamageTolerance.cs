using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>Decides whether a start may use a checkpoint with damaged values. The default accepts none.</summary>
/// <remarks>
/// Only the replay of the log shows whether a value is superseded. So a member that is alone starts, and <see cref="LostValues"/> decides later. If that
/// stops the member, the segment gets a marker, and the next start is refused.
/// </remarks>
/// <param name="Self">The member that starts; null if it is unknown.</param>
/// <param name="IsSalvage">Whether the start only salvages a stopped member's data, so that it accepts any damaged value.</param>
internal readonly record struct DamageTolerance(NodeId? Self, bool IsSalvage)
{
    /// <summary>Whether a manifest and the indexes of its segments are intact, and the start may use it whatever the values are.</summary>
    public bool Accepts(SegmentDirectory files, string manifestPath)
    {
        try
        {
            using var manifest = CheckpointFile.Open(files.Disk, manifestPath);
            var segments = SegmentManifest.Read(manifest.Reader);
            if (IsSalvage)
            {
                VerifyIndexes(files, segments);
                return true;
            }

            if (Self is not { } self)
            {
                return false;
            }

            var members = EtcdMetadataMapper.MembersIn(new BoltBucketSource(manifest.Reader));
            if (!LostValues.IsAlone(self, members))
            {
                return false;
            }

            files.Verify(segments, readsAllValues: false);
            return true;
        }
        catch (DamagedFileException)
        {
            return false;
        }
    }

    private static void VerifyIndexes(SegmentDirectory files, List<SegmentInfo> segments)
    {
        var reader = new SegmentReader();
        foreach (var segment in segments)
        {
            using var file = files.Open(segment);
            reader.Begin(file, segment);
        }
    }
}
