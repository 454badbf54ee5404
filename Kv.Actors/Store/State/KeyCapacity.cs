using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using static System.FormattableString;

namespace Kv.Actors.State;

/// <summary>Decides whether this member has the memory for a state, so that it stops with a message before its heap is full.</summary>
/// <remarks>A state that was written under a limit no higher than this member's always passes, so a member restarts in the memory that it ran in.</remarks>
/// <param name="LimitBytes">This member's <c>kv.store.key-memory-bytes</c>.</param>
/// <param name="MaxBytes">The most memory of keys with which it still runs.</param>
internal sealed record KeyCapacity(long LimitBytes, long MaxBytes)
{
    /// <summary>The advice leaves this part of the keys' size free, so that the member can also write.</summary>
    private const int SparePart = 4;

    public static KeyCapacity Unlimited { get; } = new(long.MaxValue, long.MaxValue);

    /// <summary>The bytes that a lease counts towards the limit; 0 if the operator has set a limit for keys or for leases, which keeps them apart.</summary>
    public int BytesPerLease { get; init; }

    public static KeyCapacity Of(MemoryBudget memory, long limitBytes) => new(limitBytes, Math.Max(limitBytes, memory.MaxKeyBytes));

    /// <summary>Returns the memory of the keys, and of the leases if they count.</summary>
    public long BytesOf(in MvccStats stats) => stats.KeyMemoryBytes + (stats.Leases * BytesPerLease);

    /// <inheritdoc cref="KeyMemoryLimit.Of"/>
    public KeyMemoryLimit InCluster(MemberSet members, NodeId self, Func<NodeId, bool>? isConnected = null) =>
        KeyMemoryLimit.Of(members, self, LimitBytes, isConnected) with { BytesPerLease = BytesPerLease };

    /// <summary>Whether an old state has enough keys to matter while a snapshot is loaded.</summary>
    public bool IsWorthFreeing(long heldBytes) => heldBytes > LimitBytes / 64;

    /// <summary>Whether this member's limit is at least the one under which a state with these members was written.</summary>
    public bool Covers(MemberSet members) => KeyMemoryLimit.PublishedIn(members) is > 0 and var limit && limit <= LimitBytes;

    /// <summary>Checks a checkpoint or snapshot before it is loaded.</summary>
    /// <param name="source">Its buckets, for the members.</param>
    /// <param name="storedBytes">The size of its records.</param>
    /// <param name="count">Reads its records. It is called only if they may not fit.</param>
    /// <param name="heldBytes">The memory of the keys that stay during the load. Their clients need a quarter of the room.</param>
    /// <exception cref="KeysDoNotFitException">It does not fit.</exception>
    public void CheckLoad(IBucketSource source, long storedBytes, Func<KeyCensus> count, long heldBytes = 0)
    {
        var room = (IsWorthFreeing(heldBytes) ? MaxBytes / 4 * 3 : MaxBytes) - heldBytes;
        if (storedBytes * KeyMemory.MaxPerStoredByte <= room)
        {
            return;
        }

        var members = EtcdMetadataMapper.MembersIn(source);
        var isKnownToFit = Covers(members) && !IsWorthFreeing(heldBytes);
        if (!isKnownToFit && count().Bytes is var bytes && bytes > room)
        {
            throw new KeysDoNotFitException(Describe(bytes, KeyMemoryLimit.PublishedIn(members)));
        }
    }

    /// <summary>Checks a state that grows by log entries.</summary>
    /// <param name="reserveBytes">Memory that must remain free beside the keys.</param>
    /// <exception cref="KeysDoNotFitException">It has outgrown this member.</exception>
    public void CheckGrowth(in MvccStats stats, MemberSet members, long reserveBytes = 0)
    {
        if (BytesOf(stats) + reserveBytes > MaxBytes && !Covers(members))
        {
            throw new KeysDoNotFitException(Describe(BytesOf(stats), KeyMemoryLimit.PublishedIn(members)));
        }
    }

    /// <summary>Says how much memory this member needs.</summary>
    /// <param name="keyBytes">The memory of the keys.</param>
    /// <param name="clusterBytes">The cluster's limit; 0 if it is unknown or does not matter.</param>
    public string Describe(long keyBytes, long clusterBytes = 0)
    {
        var needed = MemoryBudget.MebibytesForKeys(keyBytes + (keyBytes / SparePart));
        var forCluster = MemoryBudget.MebibytesForKeys(clusterBytes);
        var text = Invariant($"this member has too little memory: the keys and their versions take {keyBytes} bytes, ")
            + Invariant($"and its kv.store.key-memory-bytes is {LimitBytes}. With that setting at auto, it needs a memory limit of at least {needed} MiB");
        return forCluster > needed ? Invariant($"{text}, and {forCluster} MiB for all the keys that the cluster accepts") : text;
    }
}
