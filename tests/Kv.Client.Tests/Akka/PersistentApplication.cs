using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Kv.Actors.Tests.Events;
using Kv.Client.Akka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.Tests.Akka;

/// <summary>A program with Akka.Hosting and the shopping carts of <see cref="PersistenceSpec"/>.</summary>
internal sealed class PersistentApplication(IHost host) : IAsyncDisposable
{
    /// <summary>Its actor system.</summary>
    public ActorSystem System => host.Services.GetRequiredService<ActorSystem>();

    /// <summary>The queries of the default journal.</summary>
    public KvReadJournal Queries => PersistenceQuery.Get(System).ReadJournalFor<KvReadJournal>(KvReadJournal.Identifier);

    /// <summary>Starts a program.</summary>
    public static async Task<PersistentApplication> StartAsync(Action<AkkaConfigurationBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("shop", akka => configure(akka.AddHocon("akka.loglevel = OFF, akka.stdout-loglevel = OFF", HoconAddMode.Prepend)));
        var host = builder.Build();
        await host.StartAsync();
        return new PersistentApplication(host);
    }

    /// <summary>Runs the health checks.</summary>
    public Task<HealthReport> CheckHealthAsync() => host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();

    /// <summary>Recovers a cart, and describes its sequence number and its items.</summary>
    public Task<string> ContentOfAsync(string id) => PersistenceSpec.ContentOf(PersistenceSpec.Start(System, id));

    /// <summary>Recovers a cart and sends it commands, each after the answer to the last.</summary>
    public async Task SendAsync(string id, params object[] commands)
    {
        var cart = PersistenceSpec.Start(System, id);
        foreach (var command in commands)
        {
            Xunit.Assert.DoesNotMatch("Failure|rejected", $"{await cart.Ask<object>(command, PersistenceSpec.Patience)}");
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }
}
