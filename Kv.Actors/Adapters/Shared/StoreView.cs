using Kv.Actors.Auth;
using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Shared;

/// <summary>An immutable state of the store, with the permissions that the caller has in that state.</summary>
internal sealed record StoreView(StoreRoot Root, KeyAccess Access)
{
    /// <summary>The keys and values.</summary>
    public MvccRoot Kv => Root.Kv;

    /// <summary>The caller's user name; empty while auth is disabled, and for the member itself.</summary>
    public string User { get; init; } = "";

    /// <summary>The IP address of the caller's machine; null for this member's machine.</summary>
    public string? Address { get; init; }
}
