using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Kv.Actors.Extensions;
using Kv.Client.Akka;

namespace Kv.Hosting;

/// <summary>Lets an application's actor system join an Akka cluster that the store manages.</summary>
public static class KvClusterHostingExtensions
{
    /// <summary>Makes the actor system a node of an Akka cluster whose membership the store decides. The node has no copy of the store.</summary>
    /// <remarks>
    /// All actor systems with one name form one cluster. The members need no setting for it; with <c>kv.akka.cluster = on</c> they are nodes too. Roles,
    /// sharding and singletons come from Akka.Cluster.Hosting, without seed nodes and split brain resolver. While the process cannot reach the store,
    /// its actors are suspended, and the health check <c>kv-cluster</c> is degraded. If other nodes evict it, it ends with exit code 1, so that its
    /// service manager starts it again. Persistent actors keep their events in the store, unless the application names another journal.
    /// </remarks>
    /// <param name="akka">The actor system's builder.</param>
    /// <param name="endpoints">Client URLs of members; see <see cref="KvClusterOptions.Endpoints"/>.</param>
    /// <example><code>
    /// builder.Services.AddAkka("kv", akka => akka
    ///     .WithKvCluster("http://localhost:2379")
    ///     .WithActors((system, _) => Akka.Cluster.Cluster.Get(system).RegisterOnMemberUp(() => Console.WriteLine("joined"))));
    /// </code></example>
    public static AkkaConfigurationBuilder WithKvCluster(this AkkaConfigurationBuilder akka, params string[] endpoints) =>
        akka.WithKvCluster(new KvClusterOptions { Endpoints = endpoints });

    /// <summary>
    /// Joins an Akka cluster with an address, certificates and timeouts of its own. Otherwise as
    /// <see cref="WithKvCluster(AkkaConfigurationBuilder, string[])"/>.
    /// </summary>
    /// <param name="akka">The actor system's builder.</param>
    /// <param name="options">Addresses and certificates.</param>
    /// <exception cref="InvalidDataException">An option is invalid; the message names it.</exception>
    public static AkkaConfigurationBuilder WithKvCluster(this AkkaConfigurationBuilder akka, KvClusterOptions options)
    {
        ArgumentNullException.ThrowIfNull(akka);
        ArgumentNullException.ThrowIfNull(options);
        if (TestClusterMarker.IsIn(akka))
        {
            return TestClusterMarker.StandIn(akka, ClusterProcess.TimeoutsOf(options));
        }

        var process = new ClusterProcess(options, () => akka.Configuration.Value);
        PluginHocon.CheckAtStart(akka);
        process.Cluster.AddTo(akka);
        // The application may name other plug-ins.
        akka.AddHocon(ConfigurationFactory.ParseString(KvHostingExtensions.Plugins(options.Endpoints)), HoconAddMode.Append);
        return akka.StartActors(new ActorStarter((system, _) =>
        {
            CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseActorSystemTerminate, "kv-cluster", async () =>
            {
                await process.Cluster.LeaveAsync(system).ConfigureAwait(false);
                await process.DisposeAsync().ConfigureAwait(false);
                return Done.Instance;
            });
            process.Start(system);
            RunsOnLeaderGuard.AddTo(system, isOnlyMember: static () => false);
            return Task.CompletedTask;
        }));
    }
}
