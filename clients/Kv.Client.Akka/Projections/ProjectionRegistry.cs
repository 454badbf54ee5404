using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Event;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The projections of one actor system. Each is created at its first use, so that the order of the registrations does not matter.</summary>
internal sealed class ProjectionRegistry : Setup
{
    private readonly Dictionary<string, Func<ExtendedActorSystem, KvProjection>> _registered = new(StringComparer.Ordinal);
    private readonly Dictionary<string, KvProjection> _created = new(StringComparer.Ordinal);

    /// <exception cref="ArgumentException">The name is taken.</exception>
    public void Add(KvProjectionOptions options, ProjectionHandler handler)
    {
        var isNew = _registered.TryAdd(options.Name, system => Create(system, options, handler));
        if (!isNew)
        {
            throw new ArgumentException($"The projection {options.Name} is registered twice.", nameof(options));
        }
    }

    /// <exception cref="ArgumentException">No projection has this name.</exception>
    /// <exception cref="InvalidOperationException">Its journal is not in the store.</exception>
    public KvProjection Get(ExtendedActorSystem system, string name)
    {
        if (!_registered.TryGetValue(name, out var create))
        {
            throw new ArgumentException($"There is no projection {name}. WithKvProjection has registered [{string.Join(", ", _registered.Keys)}].");
        }

        lock (_created)
        {
            if (!_created.TryGetValue(name, out var projection))
            {
                projection = _created[name] = create(system);
            }

            return projection;
        }
    }

    /// <exception cref="InvalidOperationException">The journal is not in the store.</exception>
    public static (IProjectionStore Store, EventReadJournal Journal) Open(ExtendedActorSystem system, KvProjectionOptions options)
    {
        var config = system.Settings.Config.GetConfig(options.ReadJournal) ?? Config.Empty;
        var store = OpenStore(system, config) ?? throw new InvalidOperationException(
            $"The projection {options.Name} reads {options.ReadJournal}, which is not a journal in KvActors. "
                + "Call WithKvCluster, WithKvNode or WithKvPersistence, or set KvProjectionOptions.ReadJournal.");
        return (store, new EventReadJournal(system, config, store.Events));
    }

    private static KvProjection Create(ExtendedActorSystem system, KvProjectionOptions options, ProjectionHandler handler)
    {
        var (store, journal) = Open(system, options);
        var log = Logging.GetLogger(system, typeof(KvProjection));
        var defaultJournal = system.Settings.Config.GetString("akka.persistence.journal.plugin", "");
        if (options.ReadJournal == KvReadJournal.Identifier && defaultJournal != KvHostingExtensions.JournalPath)
        {
            log.Warning(
                "The projection {0} gets only the events in {1}, but the default journal is {2}",
                options.Name, KvHostingExtensions.JournalPath, defaultJournal);
        }

        var services = DependencyResolver.For(system).Resolver.GetService<IServiceProvider>();
        var projection = new ProjectionDefinition(options, handler, store, journal, services, log);
        var node = $"{Environment.MachineName}:{Environment.ProcessId} {system.Provider.DefaultAddress}";
        return new KvProjection(projection, new ProjectionCandidate(projection, node));
    }

    private static IProjectionStore? OpenStore(ExtendedActorSystem system, Config readJournal)
    {
        var setup = system.Settings.Setup.Get<ProjectionStoreSetup>();
        var supplied = setup.HasValue ? setup.Value.Open(system, readJournal) : null;
        if (supplied is not null)
        {
            return supplied;
        }

        var usesClient = readJournal.GetString("class", "").StartsWith(typeof(KvReadJournal).FullName!, StringComparison.Ordinal);
        if (!usesClient)
        {
            return null;
        }

        var events = ClientEventStore.Create(system, readJournal);
        events.MergesChanges = true;
        return new ClientProjectionStore(KvClients.Get(system, readJournal), events);
    }
}
