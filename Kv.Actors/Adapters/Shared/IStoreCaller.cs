using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Shared;

/// <summary>The sender of a request. Each protocol implements it for its own kind of credentials.</summary>
internal interface IStoreCaller
{
    /// <summary>Cancelled when the caller no longer waits for the response.</summary>
    CancellationToken Aborted { get; }

    /// <summary>The user that <see cref="FindAccessAsync"/> last authenticated; empty if there is none.</summary>
    string User => "";

    /// <summary>The IP address of the caller's machine; null for this member's machine.</summary>
    string? Address => null;

    /// <summary>The caller's address and protocol, for log lines and the limit of leases.</summary>
    string Origin => "this member";

    /// <summary>The time for which the caller waits for the response.</summary>
    CallTime Time => CallTime.Patient;

    /// <summary>Has an object disposed when the response is sent or abandoned; false if the protocol cannot do that.</summary>
    bool TryDisposeAfterResponse(IDisposable held) => false;

    /// <summary>Authenticates the caller in a state and returns its permissions. It is called again for each state that a request reads.</summary>
    ValueTask<Outcome<KeyAccess>> FindAccessAsync(StoreRoot root);
}
