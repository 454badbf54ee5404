using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;

namespace Kv.Client.Akka;

/// <summary>The clients of an actor system, one for each configured cluster. They are closed with it.</summary>
internal sealed class KvClients : IExtension
{
    private readonly ConcurrentDictionary<string, Lazy<KvClient>> _clients = new(StringComparer.Ordinal);

    // RegisterOnTermination would use the task scheduler of a calling actor. The host would then never learn that the actor system has ended.
    private KvClients(ActorSystem system) => _ = system.WhenTerminated.ContinueWith(_ => CloseAll(), TaskScheduler.Default);

    /// <summary>
    /// Returns the client that a section configures with <c>endpoints</c>, <c>user</c> and <c>password</c>. Without them, returns the application's own client
    /// if it has registered one.
    /// </summary>
    public static KvClient Get(ExtendedActorSystem system, Config section)
    {
        var options = new KvClientOptions
        {
            Endpoints = section.GetStringList("endpoints", []),
            User = section.GetString("user", null),
            Password = section.GetString("password", null),
        };
        if (options is { Endpoints.Count: 0, User: null } && Registered(system) is { } registered)
        {
            return registered;
        }

        var clients = system.WithExtension<KvClients, Provider>()._clients;
        return clients.GetOrAdd($"{options.User}@{string.Join(',', options.Endpoints)}", _ => new Lazy<KvClient>(Create)).Value;

        KvClient Create()
        {
            var client = new KvClient(options);
            SystemLogger.Attach(client, system);
            return client;
        }
    }

    private static KvClient? Registered(ExtendedActorSystem system) =>
        system.Settings.Setup.Get<DependencyResolverSetup>() is { HasValue: true, Value: var setup } ? setup.DependencyResolver.GetService<KvClient>() : null;

    private void CloseAll()
    {
        foreach (var client in _clients.Values.Where(static client => client.IsValueCreated))
        {
            client.Value.Dispose();
        }
    }

    private sealed class Provider : ExtensionIdProvider<KvClients>
    {
        public override KvClients CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
