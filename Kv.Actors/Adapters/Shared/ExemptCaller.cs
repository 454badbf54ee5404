using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Shared;

/// <summary>A caller whose writes pass the limits of tenants: the member's own work, health results, and removals that rewrite a record.</summary>
internal sealed class ExemptCaller(IStoreCaller caller) : IStoreCaller
{
    public CancellationToken Aborted => caller.Aborted;

    public string User => caller.User;

    public string? Address => caller.Address;

    public bool IsExempt => true;

    public ValueTask<Outcome<KeyAccess>> FindAccessAsync(StoreRoot root) => caller.FindAccessAsync(root);
}
