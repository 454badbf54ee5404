using Kv.Actors.Retention;
using Kv.Gateway.Config;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis;

/// <summary>Describes the history that the cluster keeps.</summary>
internal static class HistoryMeter
{
    /// <summary>Returns null unless this member leads, because only the leader's retention counts.</summary>
    public static HistoryFigures? Measure(ProtocolContext context)
    {
        var node = context.Node();
        if (!node.Status.Raft.IsLeader)
        {
            return null;
        }

        var (settings, root, held) = (node.Settings, node.PublishedState.Current, node.AutoCompaction.Held);
        var oldest = Math.Max(1, root.Kv.CompactRevision);
        var now = context.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        var since = context.Insight.Times.Agreed().Where(note => note.Revision >= oldest).Select(static note => note.At).FirstOrDefault(now);
        return new HistoryFigures
        {
            Retention = TextOf(settings.Retention with { Kind = settings.Retention.KindIn(root) }),
            OldestRevision = oldest,
            Seconds = Math.Max(0, now - since) / 1000,
            ShortLimit = held?.Limit ?? "",
            Claimant = held?.Claimant ?? "",
            IsPromise = held?.IsPromise == true,
        };
    }

    private static string TextOf(HistoryRetention retention) => retention switch
    {
        { Kind: RetentionKind.Unset } => "none",
        { Kind: RetentionKind.Auto } => "auto",
        { Revisions: > 0 } => FormattableString.Invariant($"{retention.Revisions} revisions"),
        _ when retention.Period > TimeSpan.Zero => GoDuration.Format(retention.Period),
        _ => "everything",
    };
}
