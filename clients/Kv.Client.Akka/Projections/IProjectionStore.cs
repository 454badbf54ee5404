using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Kv.Actors.Consumers;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The store as a projection uses it: through a client, or inside a member.</summary>
internal interface IProjectionStore : IOwnerStore
{
    IEventStore Events { get; }
}

/// <summary>Supplies the store for a read journal that has no client.</summary>
/// <param name="open">Takes the read journal's settings. Returns null if they belong to another journal.</param>
internal sealed class ProjectionStoreSetup(Func<ExtendedActorSystem, Config, IProjectionStore?> open) : Setup
{
    public IProjectionStore? Open(ExtendedActorSystem system, Config readJournal) => open(system, readJournal);
}
