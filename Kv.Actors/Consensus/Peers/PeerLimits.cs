namespace Kv.Actors.Peers;

/// <summary>Limits of the traffic between members; <c>kv.peer</c> in <c>hocon/reference.conf</c> explains each.</summary>
public sealed record PeerLimits
{
    /// <summary>Time between two pings to a member.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Silence after which a member counts as unreachable.</summary>
    public TimeSpan UnreachableAfter { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Number of bytes that may be queued for one member, of each kind.</summary>
    public long QueueBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>Number of calls to other members that may wait for an answer.</summary>
    public int MaxCalls { get; init; } = 10_000;

    /// <summary>Time after which a call fails.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(7);

    /// <summary>Bytes in one chunk of a snapshot.</summary>
    public int SnapshotChunkBytes { get; init; } = 128 * 1024;

    /// <summary>Maximum number of unacknowledged snapshot chunks.</summary>
    public int SnapshotWindowChunks { get; init; } = 4;

    /// <summary>Time without progress after which a snapshot transfer is abandoned.</summary>
    public TimeSpan SnapshotTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Maximum number of members that get responses although this member's lagging member list does not contain them yet.</summary>
    public int MaxUnknownMembers { get; init; } = 16;
}
