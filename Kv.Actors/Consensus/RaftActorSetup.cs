using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Persistence.Checkpoint;

namespace Kv.Actors.Replication;

/// <summary>The parameters of a <see cref="RaftActor"/>.</summary>
/// <param name="Shared">Clock, executor and metrics.</param>
/// <param name="Limits">Times and sizes.</param>
internal sealed record RaftActorSetup(MemberState Member, SharedServices Shared, RaftLimits Limits)
{
    /// <summary>Configuration of the core.</summary>
    public required RaftConfig Config { get; init; }

    /// <summary>Generates the randomized election timeouts.</summary>
    public required Prng Random { get; init; }

    /// <summary>Gets committed entries, in order.</summary>
    public required IActorRef Store { get; init; }

    /// <summary>Gets the members, as a <see cref="MemberSet"/>, whenever they change; answers with <see cref="PeerRefs"/>.</summary>
    public required IActorRef Peers { get; init; }

    /// <summary>The members a new log begins with, with their records; empty for a member that joins.</summary>
    public IReadOnlyList<(ulong Id, ReadOnlyMemory<byte> Context)> Bootstrap { get; init; } = [];

    /// <summary>The members in the identity file, used for their names until the log provides them.</summary>
    public IReadOnlyList<ClusterMember> Known { get; init; } = [];

    /// <summary>The incarnations of this member and those it has heard of from others, and whether it may have lost promises.</summary>
    public required IncarnationRecord Incarnations { get; init; }

    /// <summary>
    /// Persists a newer record of incarnations; completes once it is durable. It does not block, and may be called before the last call has
    /// completed.
    /// </summary>
    public Func<IncarnationRecord, Task> SaveIncarnations { get; init; } = static _ => Task.CompletedTask;

    /// <summary>Whether the saved record has been opened since the last call, as happens when the data directory is copied.</summary>
    public Func<bool> WasRecordOpened { get; init; } = static () => false;

    /// <summary>Journal plugin; empty is the actor system's.</summary>
    public string JournalId { get; init; } = "";

    /// <summary>Snapshot store plugin; empty is the actor system's.</summary>
    public string SnapshotStoreId { get; init; } = "";

    /// <summary>Called with the core once it has started.</summary>
    public Action<RaftCore>? Inspect { get; init; }

    /// <summary>Called with the reason if the log cannot be written, before this actor stops.</summary>
    public Action<string> LogFailed { get; init; } = static _ => { };

    /// <summary>Called with the reason if the log cannot be recovered, before this actor stops.</summary>
    public Action<string> RecoveryFailed { get; init; } = static _ => { };

    /// <summary>Whether this start removes every other member, if there is a log.</summary>
    public bool ForceNewCluster { get; init; }

    /// <summary>Whether a new cluster takes over from a running etcd.</summary>
    public bool TakesOver { get; init; }

    /// <summary>This member's peer URLs, for a forced start under a new id.</summary>
    public IReadOnlyList<string> PeerUrls { get; init; } = [];

    /// <summary>Whether the node only reads a copy of a stopped member's data: it applies the whole log and changes nothing.</summary>
    public bool IsCopy { get; init; }

    /// <summary>Whether a new cluster starts only when all its initial members have met.</summary>
    public bool NeedsAllInitialMembers { get; init; }

    /// <summary>Whether the wait for the first election is shortened once other members are heard from.</summary>
    public bool InitialElectionTickAdvance { get; init; }
}

/// <summary>The time and size limits of a <see cref="RaftActor"/>; <c>hocon/reference.conf</c> explains each.</summary>
internal sealed record RaftLimits
{
    /// <summary>Time between two ticks.</summary>
    public required TimeSpan TickInterval { get; init; }

    /// <summary>Time after which a proposal fails.</summary>
    public required TimeSpan RequestTimeout { get; init; }

    /// <summary>Applied entries kept in memory for followers that lag.</summary>
    public required ulong CatchUpEntries { get; init; }

    /// <summary>Bytes of applied entries beyond which fewer than <see cref="CatchUpEntries"/> are kept.</summary>
    public required long CatchUpBytes { get; init; }

    /// <summary>The maximum number of proposals that wait while no leader is known; more are refused.</summary>
    public required int MaxWaitingForLeader { get; init; }

    /// <summary>Bytes of log kept for a member that is being sent a snapshot.</summary>
    public required long SnapshotLogRetentionBytes { get; init; }

    /// <summary>Interval between two rollback markers of an incarnation that keeps voting and acknowledging.</summary>
    public TimeSpan MarkInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Limit of this member's read-index rounds in flight.</summary>
    public int MaxReadRounds { get; init; } = 32;

    /// <summary>Time with writes after which a leader with a slow disk transfers leadership; zero for never.</summary>
    public TimeSpan SlowLeaderTimeout { get; init; }

    /// <summary>The conditions for a checkpoint.</summary>
    public CheckpointPolicy Checkpoints { get; init; } = new();
}

/// <summary>The actors that send messages to the other members. Each accepts <see cref="RaftMessage"/>s.</summary>
internal sealed record PeerRefs(IReadOnlyDictionary<ulong, IActorRef> ByMember);
