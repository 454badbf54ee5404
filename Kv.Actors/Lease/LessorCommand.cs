using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>The messages that <c>LessorActor</c> accepts. Queries carry a promise, which costs a sixth as much as an Ask.</summary>
internal abstract record LessorCommand
{
    private LessorCommand()
    {
    }

    /// <summary>Start keeping deadlines. Sent by the store when it has applied the first entry of this leader's term.</summary>
    /// <param name="Term">The leader's term.</param>
    /// <param name="Leases">Every lease as of that entry. Later changes follow as <see cref="Applied"/>.</param>
    public sealed record Promote(long Term, LeaseView Leases) : LessorCommand
    {
        /// <summary>
        /// Leases that get no extension beyond their TTL, because their holders renew them so often that they need no time to find the new leader.
        /// </summary>
        public IReadOnlySet<LeaseId> Punctual { get; init; } = System.Collections.Immutable.ImmutableHashSet<LeaseId>.Empty;
    }

    /// <summary>Stop keeping deadlines. It voids a later <see cref="Promote"/> of this term or an earlier one.</summary>
    public sealed record Demote(long Term) : LessorCommand;

    /// <summary>Changes of leases. Sent by the store after each batch that has any, before it answers the callers.</summary>
    /// <param name="Changes">In the order in which they were applied.</param>
    public sealed record Applied(IReadOnlyList<LeaseChange> Changes) : LessorCommand
    {
        /// <summary>Number of changes applied since the start, these included.</summary>
        public long Total { get; init; }
    }

    /// <summary>Asks for a lease's remaining time, as of every grant applied so far; the promise gets null for an unknown lease.</summary>
    public sealed record Remaining(LeaseId Lease, TaskCompletionSource<(TimeSpan Remaining, long TtlSeconds)?> Reply) : LessorCommand;

    /// <summary>
    /// A keep-alive that <c>SynchronizedLessor</c> could not answer at once. For an expired lease the answer comes when its
    /// revocation is applied or this member stops leading; a caller that gives up completes the promise itself.
    /// </summary>
    public sealed record KeepAlive(LeaseId Lease, TaskCompletionSource<KeepAliveReply> Reply) : LessorCommand;
}

/// <summary>One applied change of a lease.</summary>
/// <param name="Kind">The kind of the change.</param>
/// <param name="Lease">To which lease.</param>
/// <param name="Seconds">The TTL granted, or the remainder checkpointed; 0 for a revocation.</param>
internal readonly record struct LeaseChange(LeaseChangeKind Kind, LeaseId Lease, long Seconds);

internal enum LeaseChangeKind
{
    /// <summary>The lease was granted.</summary>
    Granted,

    /// <summary>The lease was revoked.</summary>
    Revoked,

    /// <summary>The remaining TTL was checkpointed; 0 seconds clears the checkpoint.</summary>
    Checkpointed,
}

/// <summary>The answer to a keep-alive.</summary>
/// <param name="Error"><see cref="KvError.None"/>, <see cref="KvError.NotPrimaryLessor"/> when this member does not lead, or why the
/// checkpoint could not be cleared.</param>
/// <param name="TtlSeconds">The TTL granted; 0 for a lease that is unknown or expired.</param>
public readonly record struct KeepAliveReply(KvError Error, long TtlSeconds);
