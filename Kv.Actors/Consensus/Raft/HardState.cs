namespace Kv.Actors.Raft;

/// <summary>The state that a node must persist besides its log.</summary>
/// <param name="Term">Latest term seen.</param>
/// <param name="Vote">The member voted for in that term; <see cref="RaftConfig.None"/> for none.</param>
/// <param name="Commit">
/// The highest index known to be committed. It is a hint that saves time after a restart: it may lag, but must never be ahead. The exception is a membership
/// change, which is neither applied nor reported as committed until this covers it.
/// </param>
public readonly record struct HardState(ulong Term, ulong Vote, ulong Commit);

/// <summary>The volatile state: role and leader.</summary>
/// <param name="Role">Role of the node.</param>
/// <param name="Leader">The leader that it knows, or <see cref="RaftConfig.None"/>.</param>
public readonly record struct SoftState(Role Role, ulong Leader);

/// <summary>A confirmed read: it may be served once everything up to <paramref name="Index"/> is applied.</summary>
/// <param name="Index">The commit index at the moment the read was accepted by the leader.</param>
/// <param name="Context">The caller's number for the read.</param>
public readonly record struct ReadState(ulong Index, ulong Context);
