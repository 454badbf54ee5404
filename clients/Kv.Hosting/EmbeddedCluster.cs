using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using Kv.Actors.Clustering;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Kv.Hosting;

/// <summary>Makes an application's actor system a node of the Akka cluster whose membership the store decides.</summary>
/// <param name="transport">The streams of its Akka.Remote.</param>
/// <param name="timeouts">When this node is suspended and evicted.</param>
internal sealed partial class EmbeddedCluster(AkkaTransportSetup transport, NodeTimeouts timeouts)
{
    /// <summary>Akka's defaults, in seconds, for the settings that delay a failover. <see cref="ReferenceConfig.ClusterDefaults"/> has shorter times.</summary>
    private static readonly (string Key, int Seconds)[] _slowDefaults =
    [
        ("akka.cluster.singleton-proxy.singleton-identification-interval", 1), ("akka.cluster.sharding.retry-interval", 2),
        ("akka.cluster.sharding.coordinator-failure-backoff", 5), ("akka.cluster.sharding.shard-failure-backoff", 10),
        ("akka.cluster.sharding.entity-restart-backoff", 10),
    ];

    private IHostApplicationLifetime? _lifetime;

    /// <summary>Receives the store, and reports why the node had to leave.</summary>
    public MembershipPolicyActorSetup Policy { get; init; } = new(timeouts, TimeProvider.System) { IsApplication = true };

    /// <summary>Sets the exit code of the process.</summary>
    public Action<int> SetExitCode { get; set; } = static code => Environment.ExitCode = code;

    /// <summary>Adds the configuration and the components that Akka creates by name.</summary>
    public void AddTo(AkkaConfigurationBuilder akka)
    {
        // An earlier call of WithClustering has added Akka's defaults, which would hide the defaults that are appended here.
        foreach (var (key, seconds) in _slowDefaults)
        {
            if (akka.Configuration.GetOrElse(Config.Empty) is var added && added.HasPath(key) && added.GetTimeSpan(key) == TimeSpan.FromSeconds(seconds))
            {
                akka.AddHocon(ConfigurationFactory.ParseString($"{key} = {ReferenceConfig.ClusterDefaults.GetString(key)}"), HoconAddMode.Prepend);
            }
        }

        akka.AddHocon(ReferenceConfig.ClusterRequirements, HoconAddMode.Prepend)
            .AddHocon(ReferenceConfig.ClusterDefaults, HoconAddMode.Append)
            .AddHocon(ConfigurationFactory.ParseString("akka.coordinated-shutdown.phases.actor-system-terminate.timeout = 60s"), HoconAddMode.Append)
            .WithActorRefProvider(ProviderSelection.Cluster.Instance)                  // WithRemoting would select the remote provider
            .AddSetup(transport)
            .AddSetup(Policy)
            .WithHealthCheck("kv-cluster", (system, _, _) => Task.FromResult(CheckHealth(system)));
    }

    /// <summary>Checks that the application's configuration does not conflict with the store's control of the cluster, and observes the node.</summary>
    /// <exception cref="InvalidOperationException">A setting conflicts; the message names it.</exception>
    public void Start(ActorSystem system, string? name)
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

        Policy.Observer = ClusterTelemetry.Start(system, Policy);

        // A node can only rejoin as a new process. A failure exit code makes the service manager restart it.
        _ = Policy.Left.Task.ContinueWith(
            _ => SetExitCode(1), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

        // The host and Akka log their own shutdown, so the reason is repeated after them.
        var services = DependencyResolver.For(system).Resolver;
        var log = services.GetService<ILoggerFactory>()?.CreateLogger("Kv.Hosting") ?? NullLogger.Instance;
        _lifetime = services.GetService<IHostApplicationLifetime>();
        _lifetime?.ApplicationStopped.Register(() =>
        {
            if (Policy.Left.Task.IsCompletedSuccessfully)
            {
                SetExitCode(1);                                // Akka.Hosting sets another code for a downed node
                LogExit(log, Policy.Left.Task.Result);
            }
        });
    }

    /// <summary>Checks whether the node's actors run in the cluster. A node that has not joined is unhealthy, so that it gets no requests.</summary>
    public HealthCheckResult CheckHealth(ActorSystem system)
    {
        if (Policy.Left.Task.IsCompletedSuccessfully)
        {
            return HealthCheckResult.Unhealthy(Policy.Left.Task.Result);
        }

        if (Policy.Obstacle is { } obstacle)
        {
            return HealthCheckResult.Unhealthy($"this node cannot join the Akka cluster: {obstacle}");
        }

        return AkkaCluster.Get(system).SelfMember.Status switch
        {
            _ when !Policy.Store.Task.IsCompleted && Policy.Refusal is null =>
                HealthCheckResult.Unhealthy("this node has not joined the Akka cluster yet, because the store has not answered"),
            MemberStatus.Joining or MemberStatus.Removed => HealthCheckResult.Unhealthy(WithRefusal("this node has not joined the Akka cluster yet")),
            _ when !Policy.Fence.IsOpen =>
                HealthCheckResult.Degraded(WithRefusal("this node's actors are suspended until it can renew its lease in the store")),
            MemberStatus.Up or MemberStatus.WeaklyUp => HealthCheckResult.Healthy(),
            _ => HealthCheckResult.Degraded("this node is leaving the Akka cluster"),
        };
    }

    /// <summary>Waits until the actor system has terminated, then notifies the other nodes.</summary>
    public async Task LeaveAsync(ActorSystem system)
    {
        await system.WhenTerminated.ConfigureAwait(false);
        await Policy.ReleaseAsync().ConfigureAwait(false);

        // Akka.Hosting misses the termination if an asynchronous handler has called RegisterOnTermination. For these two reasons it sets the exit code
        // first, which must not come after the host's stop.
        var reason = CoordinatedShutdown.Get(system).ShutdownReason;
        if (reason is not (CoordinatedShutdown.ClusterDowningReason or CoordinatedShutdown.ClusterLeavingReason))
        {
            _lifetime?.StopApplication();
        }
    }

    private string WithRefusal(string state) => Policy.Refusal is { } refusal ? $"{state}; the store refuses its request: {refusal}" : state;

    [LoggerMessage(1, LogLevel.Critical, "{Reason}")]
    private static partial void LogExit(ILogger log, string reason);
}
