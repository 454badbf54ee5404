using System.Reflection;
using Kv.Actors.Snapshots;
using Kv.Persistence.Io;

namespace Kv.Actors.Node;

/// <summary>Gauges that read their values from the node when the metrics are scraped, so that no hot path updates them.</summary>
internal static class NodeGauges
{
    /// <summary>Connects a node's gauges.</summary>
    /// <param name="directory">Has the paths of the checkpoints and the log, which may be on two disks.</param>
    public static void Connect(KvNode node, IDisk disk, DataDirectory directory, SegmentStore segments)
    {
        var (metrics, status, published) = (node.Metrics, node.Status, node.PublishedState);
        metrics.HasLeader.From(() => status.Raft.HasLeader ? 1 : 0);
        metrics.IsLeader.From(() => status.Raft.IsLeader ? 1 : 0);
        metrics.IsLearner.From(() => status.Raft.IsLearner ? 1 : 0);
        metrics.ProposalsCommitted.From(() => status.CommitIndex);
        metrics.ProposalsApplied.From(() => status.AppliedIndex);
        metrics.ProposalsPending.From(() => node.WaitingProposals);
        metrics.ProposalsFailed.From(() => node.FailedProposals);
        metrics.LeaderChanges.From(() => status.LeaderChanges);
        metrics.LeasesRenewed.From(() => node.Leases.Renewed);
        metrics.LeasesExpired.From(() => node.Leases.Expired);
        metrics.DiskWait.From(() => node.DiskWait.TotalSeconds);
        foreach (var (name, path) in ((string, string)[])[("data", directory.SnapPath), ("wal", directory.WalPath)])
        {
            metrics.DiskFree.With(name).From(() => SpaceOf(disk, path).FreeBytes);
            metrics.DiskSize.With(name).From(() => SpaceOf(disk, path).TotalBytes);
        }

        metrics.Segments.From(() => segments.Newest.Count);
        metrics.SegmentBytes.From(() => segments.Newest.Sum(static segment => segment.Bytes));
        metrics.RewrittenBytes.From(() => segments.RewrittenBytes);
        metrics.LostValues.From(() => segments.Lost?.Count ?? 0);
        metrics.QuotaBytes.Set(node.Settings.QuotaBytes);
        metrics.EventQuotaBytes.Set(node.Settings.EventQuotaBytes);
        metrics.KeyMemoryLimitBytes.From(() => Math.Min(node.KeyMemoryLimit.Bytes, node.Settings.KeyMemoryBytes));
        metrics.UncountedMemoryBytes.From(() => node.Memory.UncountedBytes);
        metrics.KeyMemoryBytes.From(() => node.Settings.KeyCapacity.BytesOf(published.Current.Kv.Stats));
        metrics.EventBytes.From(() => published.Current.Kv.Stats.EventBytes);
        metrics.CurrentRevision.From(() => published.Current.Kv.CurrentRevision);
        metrics.CompactRevision.From(() => published.Current.Kv.CompactRevision);
        metrics.Keys.From(() => published.Current.Kv.Stats.Keys);
        metrics.DbSize.From(() => published.Current.Kv.Stats.SizeBytes);
        metrics.DbSizeInUse.From(() => published.Current.Kv.Stats.SizeInUseBytes);
        metrics.AuthRevision.From(() => published.Current.Auth.Revision);
        metrics.ServerId.With(status.Self.ToString()).Set(1);
        metrics.ServerVersion.With(KvNode.ServerVersion).Set(1);
        metrics.OwnVersion.With(typeof(KvNode).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0.0.0").Set(1);
        metrics.ClusterVersion.With("3.6").From(() => published.Current.ClusterVersion is null ? 0 : 1);
    }

    /// <summary>Returns the size and free space of a disk; zeros if they cannot be read, so that the other metrics are still served.</summary>
    private static DiskSpace SpaceOf(IDisk disk, string path)
    {
        try
        {
            return disk.Space(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }
}
