using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Retention;

/// <summary>The meanings of <c>--auto-compaction-retention</c>.</summary>
internal enum RetentionKind
{
    /// <summary>Only clients compact.</summary>
    Unset,

    /// <summary>A day of history, or less if room is short.</summary>
    Auto,

    /// <summary>A period, a number of revisions, or everything. Writes stop before that history is removed.</summary>
    Promise,
}

/// <summary>The history that a member keeps while it leads.</summary>
/// <param name="Period">The promised period, or zero.</param>
/// <param name="Revisions">The promised number of revisions, or 0. A promise without either keeps everything.</param>
internal sealed record HistoryRetention(RetentionKind Kind, TimeSpan Period = default, long Revisions = 0)
{
    /// <summary>The most that <see cref="RetentionKind.Auto"/> keeps.</summary>
    public static readonly TimeSpan AutoPeriod = TimeSpan.FromHours(24);

    private static readonly TimeSpan _longestInterval = TimeSpan.FromHours(1), _revisionInterval = TimeSpan.FromMinutes(5);

    /// <summary>Whether the member serves ZooKeeper's clients.</summary>
    public bool ServesTree { get; init; }

    /// <summary>The time between two compactions of expired history, as in etcd.</summary>
    public TimeSpan Interval => this switch
    {
        { Revisions: > 0 } => _revisionInterval,
        _ when Period > TimeSpan.Zero && Period < _longestInterval => Period,
        _ => _longestInterval,
    };

    /// <summary>Returns the kind in force. ZooKeeper's clients and tenants cannot compact for all, so with them the default is auto. O(log n).</summary>
    /// <remarks>The tree counts too, because its clients may use the port of another member.</remarks>
    public RetentionKind KindIn(StoreRoot root)
    {
        if (Kind != RetentionKind.Unset)
        {
            return Kind;
        }

        var hasTree = ServesTree || (!root.Kv.IsPartial && root.Kv.Get(TreeKeys.State) is not null);
        return hasTree || !root.Tenants.IsEmpty ? RetentionKind.Auto : RetentionKind.Unset;
    }
}
