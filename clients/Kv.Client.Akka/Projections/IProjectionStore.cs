using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The store as a projection uses it: through a client, or inside a member.</summary>
internal interface IProjectionStore
{
    IEventStore Events { get; }

    /// <summary>Returns null if a key has a lease. Otherwise no process owns it, and the result is its revision, or 0 if it is missing.</summary>
    Task<long?> FindUnownedAsync(byte[] key, CancellationToken cancel);

    /// <summary>Creates a lease that is renewed until it is disposed.</summary>
    Task<IProjectionLease> GrantAsync(TimeSpan ttl, CancellationToken cancel);
}

/// <summary>The lease of the process that runs a projection.</summary>
internal interface IProjectionLease : IAsyncDisposable
{
    /// <summary>Cancelled before the lease can end.</summary>
    CancellationToken Lost { get; }

    /// <summary>Whether it is still held. After a pause of the process, this may be false before <see cref="Lost"/> is cancelled.</summary>
    bool IsHeld { get; }

    /// <summary>Call it before the application's code, whose effects the store cannot fence.</summary>
    void ThrowIfLost()
    {
        if (!IsHeld)
        {
            throw new ProjectionFencedException();
        }
    }

    /// <summary>Puts a key with this lease, if it still has a revision.</summary>
    Task<bool> TryPutAsync(byte[] key, byte[] value, long revision, CancellationToken cancel);
}

/// <summary>Supplies the store for a read journal that has no client.</summary>
/// <param name="open">Takes the read journal's settings. Returns null if they belong to another journal.</param>
internal sealed class ProjectionStoreSetup(Func<ExtendedActorSystem, Config, IProjectionStore?> open) : Setup
{
    public IProjectionStore? Open(ExtendedActorSystem system, Config readJournal) => open(system, readJournal);
}
