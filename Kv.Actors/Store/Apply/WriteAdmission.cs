using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;

namespace Kv.Actors.Apply;

/// <summary>
/// Decides which writes are refused: by an alarm, by the quota, or because another etcd is still the writer. Source: docs/reference/semantics/membership.md §6.
/// </summary>
/// <remarks>
/// The member that receives a request makes all these checks before it proposes. On apply, the quota refuses nothing, because quotas and sizes differ between
/// members. A member that is over its quota applies the write like all others, and raises the alarm.
/// </remarks>
internal static class WriteAdmission
{
    /// <summary>Returns the error that a request is refused with on every member, or none. CORRUPT takes precedence over NOSPACE.</summary>
    /// <param name="takeover">Whether another cluster is still the writer.</param>
    /// <param name="alarms">The alarms raised.</param>
    public static KvError Check(InternalRaftRequest request, TakeoverState takeover, AlarmSet alarms)
    {
        if (takeover.IsActive && !IsOwn(request.BodyCase))
        {
            return KvError.TakeoverFollowing;
        }

        if (alarms.HasCorrupt && ChangesData(request.BodyCase))
        {
            return KvError.Corrupt;
        }

        // A module's entry has no cost here: it refuses its own writes under NOSPACE.
        return alarms.HasNoSpace && WriteCost.Of(request) != default ? KvError.NoSpace : KvError.None;
    }

    /// <summary>
    /// Whether a request would bring a member's store to its quota, so that the alarm must be raised. Persisted events do not count:
    /// see <see cref="IsOverEventQuota"/>.
    /// </summary>
    /// <param name="cost">What the request costs.</param>
    /// <param name="stats">Sizes of the store before it.</param>
    /// <param name="quotaBytes">Quota of the store; 0 or less is none.</param>
    public static bool IsOverQuota(in WriteCost cost, in MvccStats stats, long quotaBytes) => quotaBytes > 0 && LeastQuota(cost, stats) > quotaBytes;

    /// <summary>Returns the least quota that admits a request; 0 if it needs none.</summary>
    public static long LeastQuota(in WriteCost cost, in MvccStats stats) => cost.Store > 0 ? stats.SizeBytesWithoutEvents + cost.Store + 1 : 0;

    /// <summary>
    /// Whether a request has events that exceed their quota. It is refused only where it is proposed, so that all members apply the same writes regardless of
    /// their quotas. No alarm is raised.
    /// </summary>
    /// <param name="cost">What the request costs.</param>
    /// <param name="stats">Sizes of the store before it.</param>
    /// <param name="quotaBytes">Quota of persisted events; snapshots may exceed it by an eighth.</param>
    public static bool IsOverEventQuota(in WriteCost cost, in MvccStats stats, long quotaBytes) =>
        cost.Persisted > 0 && LeastEventQuota(cost, stats) > quotaBytes;

    /// <summary>Returns the least quota of persisted events that admits a request; 0 if it needs none.</summary>
    public static long LeastEventQuota(in WriteCost cost, in MvccStats stats)
    {
        var bytes = cost.Persisted > 0 ? stats.EventBytes + cost.Persisted : 0;
        return cost.Events > 0 ? bytes : bytes - (bytes / 9);
    }

    /// <summary>Whether a request concerns only this cluster itself, and not the data that it copies.</summary>
    private static bool IsOwn(InternalRaftRequest.BodyOneofCase body) =>
        body is InternalRaftRequest.BodyOneofCase.Takeover or InternalRaftRequest.BodyOneofCase.Alarm
            or InternalRaftRequest.BodyOneofCase.Authenticate or InternalRaftRequest.BodyOneofCase.MemberAttributes
            or InternalRaftRequest.BodyOneofCase.ClusterVersionSet or InternalRaftRequest.BodyOneofCase.DowngradeInfoSet
            or InternalRaftRequest.BodyOneofCase.LineageSet or InternalRaftRequest.BodyOneofCase.ReplicaSet
            or InternalRaftRequest.BodyOneofCase.Logout or InternalRaftRequest.BodyOneofCase.LineageWithHistory
            or InternalRaftRequest.BodyOneofCase.WritesLost;

    private static bool ChangesData(InternalRaftRequest.BodyOneofCase body) =>
        body is InternalRaftRequest.BodyOneofCase.Put or InternalRaftRequest.BodyOneofCase.Txn or InternalRaftRequest.BodyOneofCase.DeleteRange
            or InternalRaftRequest.BodyOneofCase.LeaseGrant or InternalRaftRequest.BodyOneofCase.LeaseRevoke
            or InternalRaftRequest.BodyOneofCase.Compaction or InternalRaftRequest.BodyOneofCase.Module;
}
