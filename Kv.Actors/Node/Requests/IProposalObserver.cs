using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Node;

/// <summary>Sees every request that a member proposes, whichever protocol it came from. The audit log uses it.</summary>
internal interface IProposalObserver
{
    /// <summary>Called in the proposer's execution context. It must call <paramref name="propose"/> once and return its outcome.</summary>
    Task<Outcome<TResponse>> ObserveAsync<TResponse>(InternalRaftRequest request, Func<Task<Outcome<TResponse>>> propose)
        where TResponse : class;
}
