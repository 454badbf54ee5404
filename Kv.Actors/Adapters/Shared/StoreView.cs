using Kv.Actors.Auth;
using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Shared;

/// <summary>An immutable state of the store, with the permissions that the caller has in that state.</summary>
internal sealed record StoreView(StoreRoot Root, KeyAccess Access)
{
    /// <summary>The keys and values.</summary>
    public MvccRoot Kv => Root.Kv;
}
