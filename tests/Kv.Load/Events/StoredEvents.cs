using Akka.Actor;

namespace Kv.Load.Events;

/// <summary>Reads back the events that a load has stored.</summary>
internal static class StoredEvents
{
    /// <summary>Replays the events of a persistence id in a new actor.</summary>
    /// <exception cref="InvalidDataException">An event is wrong or missing.</exception>
    public static async Task CheckAsync(ActorSystem system, string id, long events)
    {
        var reader = system.ActorOf(Props.Create(() => new Entity(id)));
        var intact = await reader.Ask<long>(new Entity.CountIntact(), TimeSpan.FromMinutes(5));
        system.Stop(reader);
        if (intact < events)
        {
            throw new InvalidDataException($"{id} has replayed {intact} of its {events} events intact.");
        }
    }
}
