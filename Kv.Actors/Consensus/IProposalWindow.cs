namespace Kv.Actors.Replication;

/// <summary>Counts the proposals that are in progress. Thread-safe.</summary>
internal interface IProposalWindow
{
    void Enter(Proposal proposal);

    /// <summary>Called once for each proposal that has entered, just before its caller is answered.</summary>
    void Leave(Proposal proposal, bool isApplied);
}
