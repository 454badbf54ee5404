using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Kv.Actors.Tests.Events;
using Kv.Client.Akka;
using Kv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.Tests.Akka;

/// <summary>Persistent actors in programs that are clients of this service.</summary>
[SystemTier(Suite.Core)]
public sealed class PersistenceTests(SharedServers servers) : ClientPersistenceTests(servers, ServerKind.KvActors);

/// <summary>The same with etcd as the store.</summary>
[SystemTier(Suite.Core)]
public sealed class PersistenceInEtcdTests(SharedServers servers) : ClientPersistenceTests(servers, ServerKind.Etcd);

/// <summary>Starts two programs with Akka.Hosting.</summary>
public abstract class ClientPersistenceTests(SharedServers servers, ServerKind kind) : PersistenceSpec, IAsyncDisposable
{
    private readonly List<IHost> _hosts = [];

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }

        GC.SuppressFinalize(this);
    }

    /// <inheritdoc/>
    protected override async Task<(ActorSystem One, ActorSystem Other)> StartAsync()
    {
        var application = $"test-{Guid.NewGuid():N}";                                   // the server has the events of other tests too
        return (await StartAsync(application), await StartAsync(application));
    }

    private async Task<ActorSystem> StartAsync(string application)
    {
        var url = await servers.UrlAsync(kind);
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("shop", akka => akka.WithKvPersistence(url).AddHocon(ConfigurationFactory.ParseString($$"""
            akka.loglevel = OFF
            {{KvHostingExtensions.JournalPath}}.application = {{application}}
            {{KvHostingExtensions.SnapshotStorePath}}.application = {{application}}
            {{KvHostingExtensions.ReadJournalPath}}.application = {{application}}
            """), HoconAddMode.Prepend));
        var host = builder.Build();
        _hosts.Add(host);
        await host.StartAsync();
        return host.Services.GetRequiredService<ActorSystem>();
    }
}
