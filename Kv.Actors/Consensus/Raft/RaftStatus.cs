namespace Kv.Actors.Raft;

/// <summary>The state of a node at one moment, for status pages.</summary>
/// <param name="Id">The node.</param>
/// <param name="Role">Role of the node.</param>
/// <param name="Term">Current term.</param>
/// <param name="Vote">The member that it voted for in that term.</param>
/// <param name="Leader">The leader that it knows.</param>
/// <param name="TransferTarget">On a leader, the member that is to take over.</param>
/// <param name="Committed">Highest committed index it knows.</param>
/// <param name="Applied">Highest applied index.</param>
/// <param name="FirstIndex">First entry in memory.</param>
/// <param name="LastIndex">Last entry.</param>
/// <param name="ConfState">Membership in force.</param>
/// <param name="Progress">One line for each member, on a leader.</param>
public sealed record RaftStatus(
    ulong Id,
    Role Role,
    ulong Term,
    ulong Vote,
    ulong Leader,
    ulong TransferTarget,
    ulong Committed,
    ulong Applied,
    ulong FirstIndex,
    ulong LastIndex,
    ConfState ConfState,
    IReadOnlyList<string> Progress);
