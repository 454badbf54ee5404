using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Kv.Actors.Clustering;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Kv.Hosting;

/// <summary>Makes an application's actor system a node of the Akka cluster whose membership the store decides.</summary>
/// <param name="streams">The streams of its Akka.Remote.</param>
/// <param name="maxBytes">Size limit of a message.</param>
/// <param name="lease">How long after its last heartbeat the other nodes consider this node gone.</param>
internal sealed class EmbeddedCluster(IAkkaStreams streams, int maxBytes, TimeSpan lease)
{
    /// <summary>Receives the store, and reports why the node had to leave.</summary>
    public MembershipPolicyActorSetup Policy { get; } = new(lease, TimeProvider.System) { IsApplication = true };

    /// <summary>Adds the configuration and the components that Akka creates by name.</summary>
    public void AddTo(AkkaConfigurationBuilder akka)
    {
        akka.AddHocon(ReferenceConfig.ClusterRequirements, HoconAddMode.Prepend)
            .AddHocon(ReferenceConfig.ClusterDefaults, HoconAddMode.Append)
            .AddHocon(ConfigurationFactory.ParseString("akka.coordinated-shutdown.phases.actor-system-terminate.timeout = 60s"), HoconAddMode.Append)
            .AddSetup(new AkkaTransportSetup(streams, maxBytes))
            .AddSetup(Policy);
    }

    /// <summary>Checks that the application's configuration does not conflict with the store's control of the cluster.</summary>
    /// <exception cref="InvalidOperationException">A setting conflicts; the message names it.</exception>
    public void Check(ActorSystem system, string? name)
    {
        var settings = AkkaCluster.Get(system).Settings;
        if (settings.DowningProviderType != typeof(StoreDowning))
        {
            throw new MisconfiguredException(
                $"The store decides who is in the Akka cluster: leave {settings.DowningProviderType.Name} out (akka.cluster.downing-provider-class, "
                    + "or SplitBrainResolver in the options of WithClustering).");
        }

        if (!settings.SeedNodes.IsEmpty)
        {
            throw new MisconfiguredException(
                "The store knows the nodes of the Akka cluster: leave the seed nodes out (akka.cluster.seed-nodes, "
                    + "or SeedNodes in the options of WithClustering).");
        }

        if (name is not null && name != system.Name)
        {
            throw new MisconfiguredException(
                $"kv.akka.system is {name}, and this actor system is named {system.Name}: all systems of an Akka cluster have one name.");
        }

        // A node can only rejoin as a new process. A failure exit code makes the service manager restart it.
        _ = Policy.Left.Task.ContinueWith(
            static _ => Environment.ExitCode = 1, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    /// <summary>Waits until the actor system has terminated, then notifies the other nodes.</summary>
    public async Task LeaveAsync(ActorSystem system)
    {
        await system.WhenTerminated.ConfigureAwait(false);
        await Policy.ReleaseAsync().ConfigureAwait(false);
    }
}
