using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;

namespace Kv.Actors.Replication;

/// <summary>Decides whether the alarm for memory must be raised. That follows from the state alone, so any later leader can clear it.</summary>
/// <param name="warn">Called once when the keys reach the cluster's limit, and once when they reach a lower one of this member.</param>
internal sealed class MemoryAlarm(MemberState member, KeyCapacity capacity, Action<string> warn)
{
    private readonly Func<NodeId, bool> _isConnected = other => member.Connected.ConnectedSince(other) is not null;
    private bool _wasFull;
    private bool _wasOutgrown;

    /// <summary>Creates the request that raises or clears the alarm.</summary>
    public static InternalRaftRequest Request(bool isRaised) => new()
    {
        Alarm = new AlarmRequest
        {
            Action = isRaised ? AlarmRequest.Types.AlarmAction.Activate : AlarmRequest.Types.AlarmAction.Deactivate,
            Alarm = AlarmType.Nospace,
            MemberID = AlarmSet.MemoryId.Value,
        },
    };

    /// <summary>Whether this member proposes the changes: the leader does, or every voter while an older release leads.</summary>
    public bool IsDecidedHere(StoreRoot root)
    {
        var raft = member.Status.Raft;
        if (root.AppliedTerm != raft.Term)
        {
            return false;
        }

        return raft.IsLeader
            || (root.Members.Find(new NodeId(raft.Leader)) is { ManagesMemoryAlarm: false } && root.Members.Find(member.Status.Self) is { IsLearner: false });
    }

    /// <summary>Whether a state needs the alarm.</summary>
    public bool IsWanted(StoreRoot root)
    {
        var stats = root.Kv.Stats;
        var limit = capacity.InCluster(root.Members, member.Status.Self, _isConnected);
        var isFull = root.Alarms.HasNoMemory ? !limit.HasRoomBeside(stats) : limit.IsReachedBy(stats);
        if (isFull && !_wasFull)
        {
            warn(limit.DescribeFull(stats));
        }

        var isOutgrown = !isFull && limit.Bytes > capacity.LimitBytes && capacity.BytesOf(stats) > capacity.LimitBytes;
        if (isOutgrown && !_wasOutgrown)
        {
            warn($"{capacity.Describe(capacity.BytesOf(stats), limit.Bytes)}. It will stop if the keys keep growing");
        }

        (_wasFull, _wasOutgrown) = (isFull, isOutgrown);
        return isFull;
    }
}
