using System.Globalization;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.State;

/// <summary>The cluster's limit for the memory of keys: the highest that a majority of the voters has.</summary>
/// <remarks>
/// A smaller member stops by itself when the keys outgrow it (<see cref="KeyCapacity"/>). That must not cost the majority, so the alarm counts only the voters
/// that are connected.
/// <code>
///  voters                 limit
///  900, 900, 50           900
///  900, 900 (down), 50     50 for the alarm
///  900, 50                 50
///  900, and a learner     900
/// </code></remarks>
/// <param name="Bytes">The limit.</param>
/// <param name="Owner">The member whose limit it is; null for this member.</param>
internal readonly record struct KeyMemoryLimit(long Bytes, ClusterMember? Owner)
{
    /// <summary>The alarm is cleared when this part of the limit is free, so that it does not return with the next write.</summary>
    private const int FreePart = 64;

    /// <inheritdoc cref="KeyCapacity.BytesPerLease"/>
    public int BytesPerLease { get; init; }

    /// <summary>The use below which the alarm is cleared.</summary>
    public long ClearingBytes => Bytes - (Bytes / FreePart);

    /// <summary>Finds the limit. If less than a majority is connected and has published a limit, the smallest of those decides.</summary>
    /// <param name="members">The members with their published limits.</param>
    /// <param name="self">This member, whose published limit may be that of an earlier run.</param>
    /// <param name="ownBytes">This member's setting.</param>
    /// <param name="isConnected">Selects the other voters that count; null for all.</param>
    public static KeyMemoryLimit Of(MemberSet members, NodeId self, long ownBytes, Func<NodeId, bool>? isConnected = null)
    {
        var own = new KeyMemoryLimit(ownBytes, Owner: null);
        var withSelf = own;                                    // the limit of the best majority with this member
        var withoutSelf = own;
        var missing = (members.VotersByKeyMemory.Length / 2) + 1;
        foreach (var voter in members.VotersByKeyMemory)
        {
            if (missing > 0 && voter.Id != self && voter.KeyMemoryBytes > 0 && isConnected?.Invoke(voter.Id) != false)
            {
                missing--;
                withoutSelf = new KeyMemoryLimit(voter.KeyMemoryBytes, voter);
                withSelf = missing > 0 && withoutSelf.Bytes < ownBytes ? withoutSelf : withSelf;
            }
        }

        var isOutvoted = missing == 0 && withoutSelf.Bytes > ownBytes;
        return members.Find(self) is { IsLearner: false } && !isOutvoted ? withSelf : withoutSelf;
    }

    /// <summary>Returns the limit under which a state was written; 0 if no voter has published one.</summary>
    public static long PublishedIn(MemberSet members) => Of(members, self: default, ownBytes: 0).Bytes;

    /// <summary>Whether promoting a learner would lower the limit to below the present keys, and so stop the cluster's writes.</summary>
    public static bool ForbidsPromotion(StoreRoot root, NodeId learner)
    {
        if (root.Members.Find(learner) is not { } member)
        {
            return false;
        }

        var promoted = root.Members.With(member with { IsLearner = false });
        var after = new KeyMemoryLimit(PublishedIn(promoted), Owner: null) { BytesPerLease = KeyMemory.LeaseBytes };
        return after.Bytes < PublishedIn(root.Members) && after.IsReachedBy(root.Kv.Stats);
    }

    /// <summary>Returns the memory that counts against the limit.</summary>
    /// <remarks>
    /// Deletions do not count, because there is room to delete all keys. So a tenant that deletes its keys does not stop the others.
    /// <para/>
    /// A compaction keeps the tombstones of its own revision, and only a later write lets the next one remove them. They count half, and at most half of the
    /// limit, so that this write is possible. They have that room, because they cannot be deleted again.
    /// </remarks>
    public long UsedBy(in MvccStats stats)
    {
        var loneBytes = Math.Min(stats.LoneTombstoneBytes, Bytes) / 2;
        return stats.KeyMemoryBytes - stats.DeletionBytes - stats.LoneTombstoneBytes + loneBytes + (stats.Leases * BytesPerLease);
    }

    /// <summary>Returns the number of leases that fit, if they count.</summary>
    /// <remarks>They leave a third of the limit and an eighth of their room, so that a leak does not stop puts.</remarks>
    public long MaxLeasesBeside(in MvccStats stats)
    {
        var room = Math.Max(0, Bytes - UsedBy(stats with { Leases = 0 }));
        return Math.Min(Bytes / 3 * 2, room - (room / 8)) / KeyMemory.LeaseBytes;
    }

    public bool IsReachedBy(in MvccStats stats) => UsedBy(stats) >= Bytes;

    /// <summary>Whether enough is free to clear the alarm.</summary>
    public bool HasRoomBeside(in MvccStats stats) => UsedBy(stats) < ClearingBytes;

    /// <summary>Tells the operator that the keys have reached the limit, and what to do.</summary>
    public string DescribeFull(in MvccStats stats)
    {
        var text = string.Create(
            CultureInfo.InvariantCulture,
            $"the keys do not fit into memory: {stats.Records} versions of {stats.Keys} keys take {stats.KeyMemoryBytes} of {Bytes} bytes "
            + $"(kv.store.key-memory-bytes); delete keys and compact, or give the member more memory; the NOSPACE alarm then clears itself");
        if (stats.Leases * BytesPerLease is > 0 and var leaseBytes)
        {
            text += string.Create(CultureInfo.InvariantCulture, $"; {stats.Leases} leases take another {leaseBytes} bytes");
        }

        return Owner is null ? text : $"{text}; this is the limit of member {Owner.Label}, which the majority needs";
    }
}
