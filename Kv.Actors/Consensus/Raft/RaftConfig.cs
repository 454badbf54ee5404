namespace Kv.Actors.Raft;

/// <summary>The settings of <see cref="RaftCore"/>. A tick is one heartbeat interval.</summary>
public sealed record RaftConfig
{
    /// <summary>The id of no node, also for an unknown leader and a vote not given.</summary>
    public const ulong None = 0;

    /// <summary>This node's id; not <see cref="None"/>, and not one of the two highest numbers, which etcd reserves.</summary>
    public required ulong Id { get; init; }

    /// <summary>
    /// The number of this incarnation of the node, different from any earlier one. Election numbers are derived from it, and each message carries it.
    /// </summary>
    public ulong Incarnation { get; init; }

    /// <summary>Ticks a follower waits for its leader before it campaigns; each wait is drawn from [n, 2n).</summary>
    public int ElectionTicks { get; init; } = 10;

    /// <summary>Ticks between a leader's heartbeats; less than <see cref="ElectionTicks"/>.</summary>
    public int HeartbeatTicks { get; init; } = 1;

    /// <summary>Bytes of entries in one append message; a single larger entry is sent in a message of its own.</summary>
    public long MaxMessageBytes { get; init; } = 1 << 20;

    /// <summary>Bytes of entries in one event for the journal; a single larger entry gets an event of its own.</summary>
    public long MaxEventBytes { get; init; } = 16 << 20;

    /// <summary>Limit of the bytes of committed entries handed out and not yet reported applied; one entry is always handed out.</summary>
    public long MaxUnappliedBytes { get; init; } = 1 << 20;

    /// <summary>Limit of the bytes of entries that wait for this node's disk. Beyond it, the node commits and applies only entries on its own disk.</summary>
    internal long MaxUnsyncedBytes { get; init; } = 16 << 20;

    /// <summary>Limit of the bytes of unapplied entries. Beyond it, a follower acknowledges no more until its state machine catches up.</summary>
    internal long MaxBacklogBytes { get; init; } = long.MaxValue;

    /// <summary>Limit of append messages to one follower without an answer.</summary>
    public int MaxInflightMessages { get; init; } = 512;

    /// <summary>Limit of the bytes of such messages; 0 is no limit, otherwise at least <see cref="MaxMessageBytes"/>.</summary>
    public long MaxInflightBytes { get; init; }

    /// <summary>Whether a leader steps down after an election timeout without a quorum, and voters ignore candidates while their leader is alive.</summary>
    public bool CheckQuorum { get; init; } = true;

    /// <summary>Whether a node asks if it could win an election before it raises the term (thesis §9.6).</summary>
    public bool PreVote { get; init; } = true;

    /// <summary>Whether a leader that applies its own removal or demotion becomes a follower at once.</summary>
    public bool StepDownOnRemoval { get; init; }

    /// <summary>Whether this node serves clients while it is a learner. It must then notice the loss of its leader, as a voter does.</summary>
    internal bool IsReplica { get; init; }

    /// <summary>Checks every bound.</summary>
    /// <exception cref="ArgumentException">A value is out of bounds; the message names it, with limit and actual.</exception>
    public void Validate()
    {
        Require(Id != None && Id < ulong.MaxValue - 1, nameof(Id), Id, "must be 1 to 2^64-3");
        Require(HeartbeatTicks > 0, nameof(HeartbeatTicks), HeartbeatTicks, "must be positive");
        Require(ElectionTicks > HeartbeatTicks, nameof(ElectionTicks), ElectionTicks, $"must exceed HeartbeatTicks ({HeartbeatTicks})");
        Require(ElectionTicks <= 1 << 20, nameof(ElectionTicks), ElectionTicks, "must be at most 2^20");
        Require(MaxMessageBytes > 0, nameof(MaxMessageBytes), MaxMessageBytes, "must be positive");
        Require(MaxEventBytes > 0, nameof(MaxEventBytes), MaxEventBytes, "must be positive");
        Require(MaxUnappliedBytes > 0, nameof(MaxUnappliedBytes), MaxUnappliedBytes, "must be positive");
        Require(MaxUnsyncedBytes >= 0, nameof(MaxUnsyncedBytes), MaxUnsyncedBytes, "must not be negative");
        Require(MaxInflightMessages > 0, nameof(MaxInflightMessages), MaxInflightMessages, "must be positive");
        Require(MaxInflightBytes == 0 || MaxInflightBytes >= MaxMessageBytes, nameof(MaxInflightBytes), MaxInflightBytes,
            $"must be 0 or at least MaxMessageBytes ({MaxMessageBytes})");
    }

    private static void Require<T>(bool holds, string name, T actual, string rule)
    {
        if (!holds)
        {
            throw new ArgumentException($"raft {name} is {actual}: it {rule}");
        }
    }
}
