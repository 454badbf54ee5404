using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Kv.Actors.Bootstrap;
using Kv.Actors.Clustering;
using Kv.Actors.Extensions;
using Kv.Actors.Metrics;
using Kv.Actors.Node;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Client.Hosting;
using Kv.Gateway;
using Kv.Gateway.Config;
using Kv.Gateway.Hosting;
using Kv.Gateway.Logging;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Hosting;

/// <summary>A member with its listeners, in the application's actor system.</summary>
internal sealed class EmbeddedMember
{
    private static readonly ConditionalWeakTable<AkkaConfigurationBuilder, EmbeddedMember> _members = [];

    private readonly KvServerOptions _options;
    private readonly IReadOnlyList<ConfigWarning> _warnings;
    private readonly NodeMetrics _metrics = new(new MetricsRegistry());
    private readonly NodeHandle _handle = new();
    private readonly KvSettings _settings;
    private readonly MemberAkkaStreams? _streams;
    private readonly EmbeddedCluster? _cluster;
    private MappedGateway? _endpoints;
    private KvNode? _node;
    private RunsOnLeaderGuard? _guard;

    private EmbeddedMember(ConfigResult.Run configured)
    {
        (_options, _warnings) = (configured.Options, configured.Warnings);
        _settings = KvSettings.Read(KvNode.ConfigFor(_options.HoconOverlay, _options.HoconText));
        if (_settings.Akka.IsCluster)
        {
            var advertised = new UriBuilder(_settings.AkkaAddress);
            if (NodeEndpoint.IsWildcard(advertised.Host))
            {
                advertised.Host = PublishedAddress.FindOwn().ToString();
            }

            _streams = new MemberAkkaStreams(advertised.Uri);
            _cluster = new EmbeddedCluster(new AkkaTransportSetup(_streams, _settings.MaxPeerMessageBytes), _settings.Akka.Timeouts);
        }
    }

    /// <summary>The configuration that the actor system needs: the member's settings, and a longer timeout for an orderly stop.</summary>
    public Config Config => ConfigurationFactory.ParseString($$"""
        akka.coordinated-shutdown.phases {
          service-unbind.timeout = {{(long)(2 * _options.RequestTimeout).TotalMilliseconds}}ms
          service-stop.timeout = {{(long)(2 * _options.RequestTimeout).TotalMilliseconds}}ms
        }
        """).WithFallback(KvNode.ConfigFor(_options.HoconOverlay, _options.HoconText));

    /// <summary>Reads the settings.</summary>
    /// <exception cref="InvalidDataException">A setting is invalid; the message names it.</exception>
    public static EmbeddedMember Create(string hocon)
    {
        const string File = "the member's HOCON";
        return ConfigSources.Resolve([$"--{EtcdFlags.HoconFlag}", File], new Dictionary<string, string>(), _ => hocon) switch
        {
            ConfigResult.Run run => FindUnsupported(run.Options) is { } unsupported
                ? throw new InvalidDataException($"{File}: a member in an application's host {unsupported}")
                : new EmbeddedMember(run),
            ConfigResult.Refused refused => throw new InvalidDataException(refused.Mistake ?? refused.Text),
            var other => throw new InvalidOperationException($"Unexpected configuration result: {other.GetType().Name}"),
        };
    }

    /// <summary>Finds the member of an application's actor system; null if it has none.</summary>
    public static EmbeddedMember? Of(AkkaConfigurationBuilder akka) => _members.TryGetValue(akka, out var member) ? member : null;

    /// <summary>Registers this as the member of an application's actor system.</summary>
    /// <exception cref="InvalidOperationException">It already has one.</exception>
    public void AddTo(AkkaConfigurationBuilder akka)
    {
        if (!_members.TryAdd(akka, this))
        {
            throw new InvalidOperationException("An actor system has one member: call WithKvNode once.");
        }

        _cluster?.AddTo(akka);
    }

    /// <summary>Serves clients through an application's endpoints instead of its own listeners.</summary>
    public IEndpointConventionBuilder Map(IEndpointRouteBuilder application)
    {
        if (_endpoints is not null)
        {
            throw new InvalidOperationException("The member is already mapped: call MapKvServices once.");
        }

        var gateway = new MappedGateway(_options, _handle, _metrics, application.ServiceProvider);
        var endpoints = gateway.Map(application);
        _endpoints = gateway;
        return endpoints;
    }

    /// <summary>Starts the member, then its listeners. Both stop before the actor system.</summary>
    /// <param name="application">The application's HOCON, without Akka's defaults.</param>
    /// <exception cref="InvalidOperationException">The cluster does not accept the member.</exception>
    public async Task StartAsync(ActorSystem system, Config application)
    {
        var services = DependencyResolver.For(system).Resolver;
        var logs = services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance;
        var log = logs.CreateLogger("Kv.Hosting");
        foreach (var warning in _warnings)
        {
            log.Configuration(warning);
        }

        if (_cluster is null && system.Settings.HasCluster && Cluster.Get(system).Settings.SeedNodes.IsEmpty)
        {
            log.AkkaClusterOff();
        }

        if (_cluster is not null)
        {
            RemotingSettings.Read(application, _settings.MaxPeerMessageBytes).RequireAdvertised(_settings.AkkaAddress);
            _cluster.Start(system, _settings.Akka.System == KvNode.SystemName ? null : _settings.Akka.System);
        }

        _guard = RunsOnLeaderGuard.AddTo(system, isOnlyMember: () => _node?.PublishedState.Current.Members.Count == 1);

        // etcd's lines about each stage of the start and the stop would be noise in an application's log.
        var member = new MemberHost(new MemberSetup(_options, _handle, _metrics, new HostLoggers(logs), NullLogger.Instance)
        {
            IsEmbedded = true,
            Gateway = _endpoints,
        });
        var stopping = services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None;
        await ServeAsync(member, host => StartNodeAsync(system, host with { WaitsForDirectory = log.WaitingForDirectory, Stopping = stopping }, logs))
            .ConfigureAwait(false);
        var node = _node = member.Node;
        system.RegisterOnTermination(WatchMemory(node, log).Dispose);
        var closing = new Lazy<Task>(() => CloseAsync(member));
        Stop(CoordinatedShutdown.PhaseServiceUnbind, "kv-clients", () => closing.Value);
        if (_cluster is null)
        {
            Stop(CoordinatedShutdown.PhaseServiceStop, "kv-node", () => node.DisposeAsync().AsTask());
        }
        else
        {
            // Last, because the actor system needs the store to leave the Akka cluster.
            Stop(CoordinatedShutdown.PhaseActorSystemTerminate, "kv-node", async () =>
            {
                await closing.Value.ConfigureAwait(false);
                await _cluster.LeaveAsync(system).ConfigureAwait(false);
                await node.DisposeAsync().ConfigureAwait(false);
            });
        }

        log.NowServing(node.Status.Self.ToString(), _options);

        void Stop(string phase, string name, Func<Task> stop) => CoordinatedShutdown.Get(system).AddTask(phase, name, async () =>
        {
            await stop().ConfigureAwait(false);
            return Done.Instance;
        });
    }

    /// <summary>Sends the log of the node's separate actor system to the host's loggers.</summary>
    private static readonly string LoggersOfHost = $$"""
        akka {
          loggers = ["{{typeof(LoggerFactoryLogger).AssemblyQualifiedName}}"]
          stdout-loglevel = WARNING
          # The coordinated shutdown of this system has no tasks, and would log an exit code that is not the process's.
          coordinated-shutdown.run-by-actor-system-terminate = off
        }
        """;

    /// <summary>Checks whether the member can serve requests.</summary>
    public HealthCheckResult Check() => _node switch
    {
        null => HealthCheckResult.Unhealthy("the member has not started yet"),
        { Ended: { IsCompletedSuccessfully: true } ended } => HealthCheckResult.Unhealthy(ended.Result.Reason),
        { Status.Raft.HasLeader: false } => HealthCheckResult.Degraded("the member has no leader"),
        _ when _guard?.Refusal is { } refusal => HealthCheckResult.Degraded(refusal),
        _ => HealthCheckResult.Healthy(),
    };

    /// <summary>Finds a setting that only works in the service's own process.</summary>
    private static string? FindUnsupported(KvServerOptions options) =>
        options.DiscoverySrv.Length > 0 || options.Discovery is not null ? "does not discover other members: list them in kv.cluster.initial-members"
        : options.TakeOver is not null ? "does not take over a running etcd: use kvactors for that"
        : options.Tracing is not null ? "does not export traces: remove kv.tracing"
        : null;

    /// <summary>Ends the member, and so fails its health check, if its own code runs out of memory.</summary>
    private static OutOfMemoryWatch WatchMemory(KvNode node, ILogger log)
    {
        var end = NodeExitReason.OutOfMemory();
        var watch = OutOfMemoryWatch.OfEmbeddedMember(end.Reason, stack =>
        {
            node.Fail(end);
            log.EmbeddedRanOutOfMemory(end.Reason, stack);
        });
        watch.ExtensionAssemblies = node.ExtensionAssemblies;
        return watch;
    }

    /// <summary>Runs the stages of the start. A failure disposes the member.</summary>
    private static async Task ServeAsync(MemberHost member, Func<HostServices, Task<KvNode>> startNode)
    {
        try
        {
            await member.Built.ConfigureAwait(false);          // an invalid certificate must fail the start before any data is written
            await member.StartAsync(startNode).ConfigureAwait(false);
            if (await member.PublishAsync().ConfigureAwait(false) is { } refusal)
            {
                throw new InvalidOperationException(refusal);
            }

            await member.ServeAsync().ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            await member.DisposeAsync().ConfigureAwait(false);
            if (failure is IOException)
            {
                throw new StartException(failure.Message, failure);
            }

            throw;
        }
    }

    /// <summary>Hands over leadership and closes the listeners. The node stops in a later phase of the shutdown.</summary>
    private static async Task CloseAsync(MemberHost member)
    {
        if (!member.Node.Ended.IsCompleted)
        {
            await member.HandOverAsync().ConfigureAwait(false);
        }

        await member.StopAsync().ConfigureAwait(false);
        await member.DisposeGatewayAsync().ConfigureAwait(false);
    }

    /// <summary>Starts the node in the application's actor system, or in its own if the application's system joins the Akka cluster.</summary>
    private Task<KvNode> StartNodeAsync(ActorSystem system, HostServices host, ILoggerFactory logs) => _cluster is null
        ? KvNode.StartAsync(system, _metrics, host)
        : KvNode.StartAsync(
            [_options.HoconOverlay, _options.HoconText, LoggersOfHost],
            _metrics,
            host with { Akka = new AkkaSide(system, _streams!, _cluster.Policy, new LoggerFactorySetup(logs)) });

    /// <summary>Passes the listeners' log lines on to the host's loggers.</summary>
    private sealed class HostLoggers(ILoggerFactory host) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => host.CreateLogger($"Kv.Gateway.{categoryName}");

        public void Dispose()
        {
            // The loggers belong to the host.
        }
    }
}
