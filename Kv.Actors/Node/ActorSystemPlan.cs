using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Actor.Setup;
using Akka.Configuration;
using Kv.Actors.AkkaCluster;
using Kv.Actors.Bootstrap;
using Kv.Actors.Extensions;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;

namespace Kv.Actors.Node;

/// <summary>Describes a member's actor systems: the node's own, the optional one in the Akka cluster, and the extensions that run in them.</summary>
internal sealed class ActorSystemPlan
{
    private readonly KvSettings _settings;
    private readonly HostServices _host;
    private readonly ActorSystem? _given;
    private readonly Config _config;

    /// <summary>Loads the extensions and checks the settings. Creates no actor system.</summary>
    /// <param name="given">The application's actor system that the node runs in; null if the node creates its own.</param>
    /// <exception cref="InvalidDataException">The settings ask for something that this program or host cannot provide.</exception>
    public ActorSystemPlan(Config config, KvSettings settings, ActorSystem? given, HostServices host)
    {
        (_settings, _host, _given) = (settings, host, given);
        Extensions = ExtensionLoader.Load(settings.Extensions, settings.ExtensionDir);
        HasExtensionRemoting = given is null && ReferenceConfig.HasRemoting(settings, config) && host.Transport is null;
        if (HasExtensionRemoting && !RuntimeBuild.LoadsCode)
        {
            throw RuntimeBuild.Refuse("akka.actor.provider", "an Akka cluster");
        }

        var own = ReferenceConfig.For(settings, config, HasExtensionRemoting).WithFallback(ExtensionDispatcher.Defaults(Extensions));
        var isSimulatedCluster = settings.Akka.IsCluster && host.Transport is not null;
        _config = new MergedConfig(isSimulatedCluster ? ReferenceConfig.ClusterSerializers(config).WithFallback(own) : own);
        Cluster = PlanCluster(config);
    }

    /// <summary>The operator's actors.</summary>
    public IReadOnlyList<ExtensionType> Extensions { get; }

    /// <summary>Whether the node's own actor system uses Akka.Remote: see <see cref="ExtensionRemotingActor"/>.</summary>
    public bool HasExtensionRemoting { get; }

    /// <summary>The member's actor system in the Akka cluster of <c>kv.akka.cluster</c>; null if there is none, or if it is the application's.</summary>
    public AkkaClusterParts? Cluster { get; }

    /// <summary>Whether the node creates its actor system, and so has to terminate it.</summary>
    public bool OwnsSystem => _given is null;

    /// <summary>Lets the actor system in the Akka cluster use this member's peer connections.</summary>
    public void ConnectCluster(PeerTransport transport)
    {
        if ((Cluster?.Streams ?? _host.Akka?.Streams) is { } streams)
        {
            transport.AkkaGuard = new TrustedSenders(_settings.Akka.Nodes, transport.HasMemberAt).WhyNot;
            streams.Attach(transport);
        }
    }

    /// <summary>Returns the node's actor system, which is created unless the application has supplied it.</summary>
    /// <remarks>Avoids <see cref="ActorSystem.Create(string, ActorSystemSetup)"/>, whose search for an app.config loads nine libraries.</remarks>
    public ActorSystem OpenSystem(PeerTransport? transport)
    {
        if (_given is not null)
        {
            return _given;
        }

        var system = new ActorSystemImpl(KvNode.SystemName, _config, SetupFor(transport));
        system.Start();
        return system;
    }

    private ActorSystemSetup SetupFor(PeerTransport? transport)
    {
        if (_host.Akka is { } side)
        {
            return ActorSystemSetup.Create(side.Loggers);
        }

        return RuntimeBuild.LoadsCode && HasExtensionRemoting && transport is not null
            && Uri.TryCreate(_settings.AdvertisePeerUrls[0], UriKind.Absolute, out var address)
            ? ActorSystemSetup.Create(new AkkaTransportSetup(new MemberAkkaStreams(address).Attach(transport), _settings.MaxPeerMessageBytes))
            : ActorSystemSetup.Empty;
    }

    private AkkaClusterParts? PlanCluster(Config config)
    {
        if (!_settings.Akka.IsCluster || _host.Transport is not null || _host.Akka is not null)
        {
            return null;
        }

        if (!RuntimeBuild.LoadsCode)
        {
            throw RuntimeBuild.Refuse("kv.akka.cluster", "an Akka cluster");
        }

        if (_given is not null)
        {
            throw new InvalidDataException(
                "A setting cannot be used: kv.akka.cluster is on, but this node runs in the application's actor system: "
                + "WithKvNode() of the package Kv.Hosting makes that system a node of the Akka cluster");
        }

        var merged = ReferenceConfig.ClusterRequirements.WithFallback(config).WithFallback(ReferenceConfig.ClusterDefaults)
            .WithFallback(WorkerThreadsConfigurator.LowPriority).WithFallback(ReferenceConfig.EventPlugins)
            .WithFallback(ExtensionDispatcher.Defaults(Extensions));
        return new AkkaClusterParts(
            _settings.Akka.System, new MergedConfig(merged), new MemberAkkaStreams(_settings.AkkaAddress), _settings.MaxPeerMessageBytes,
            _settings.Akka.Timeouts);
    }
}
