using System.Net;
using System.Runtime.ExceptionServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Client;
using Kv.Gateway.Config;
using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Peers;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Hosting;

/// <summary>A process in the Akka cluster without a member: its own network for Akka.Remote, and a client of the store.</summary>
internal sealed class ClusterProcess : IAkkaStreams, IPeerStreamServer, IAsyncDisposable
{
    private static readonly TimeSpan _connectTimeout = TimeSpan.FromSeconds(5);

    private readonly KvClusterOptions _options;
    private readonly Func<Config> _applicationConfig;
    private readonly int _maxMessageBytes;
    private readonly NodeAddresses _nodes = new();
    private NodeEndpoint _endpoint;
    private PeerNetwork _network;
    private ChecksumMismatches? _mismatches;
    private TrustedSenders _trusted;
    private Func<Stream, CancellationToken, Task>? _serve;
    private ClientClusterStore? _store;
    private KvClient? _client;
    private KvClient? _ownClient;

    /// <summary>A failure within the start of Akka.Remote, which would print pages of stack traces. <see cref="Start"/> reports it.</summary>
    private Exception? _failure;

    /// <summary>Checks the options and the certificates; it neither listens nor connects yet.</summary>
    /// <param name="applicationConfig">Returns the application's HOCON, which is complete only when the actor system starts.</param>
    /// <exception cref="InvalidDataException">An option is invalid; the message names it.</exception>
    public ClusterProcess(KvClusterOptions options, Func<Config> applicationConfig)
    {
        _options = options;
        _applicationConfig = applicationConfig;
        _endpoint = NodeEndpoint.Resolve(options, new RemotingSettings(), static _ => IPAddress.Loopback);
        var settings = ReadSettings();
        _maxMessageBytes = settings.MaxPeerMessageBytes;
        _trusted = new TrustedSenders(settings.Akka.Nodes, _nodes.Has);
        _network = CreateNetwork(settings);
        Cluster = new EmbeddedCluster(new AkkaTransportSetup(this, _maxMessageBytes) { Prepare = Prepare }, settings.Akka.Timeouts);
    }

    /// <summary>Whether the addresses of <c>WithRemoting</c> apply. The nodes of a test share one machine, so there they do not.</summary>
    public bool UsesRemotingSettings { get; set; } = true;

    /// <summary>The application's actor system in the cluster.</summary>
    public EmbeddedCluster Cluster { get; }

    private string Timeouts => TimeoutsOf(_options);

    /// <summary>The times of the options that are set, as HOCON.</summary>
    public static string TimeoutsOf(KvClusterOptions options) => Setting("kv.akka.lease", options.Lease) + Setting("kv.akka.down-after", options.DownAfter);

    /// <summary>Connects to the store. The node joins the cluster once the store responds.</summary>
    /// <exception cref="IOException">The address cannot be bound; the message names it.</exception>
    /// <exception cref="InvalidOperationException">A setting cannot be honoured; the message names it.</exception>
    public void Start(ActorSystem system)
    {
        if (_failure is not null)
        {
            ExceptionDispatchInfo.Throw(_failure);
        }

        var config = system.Settings.Config;
        RefuseUnknownKeys(config);
        var settings = AkkaSettings.Read(ConfigurationFactory.ParseString(Timeouts).WithFallback(config), electionTimeout: TimeSpan.Zero);
        Cluster.Start(system, name: null);
        Cluster.Policy.Timeouts = settings.Timeouts;
        var hasDefaultNodes = _options.Nodes.SequenceEqual(new KvClusterOptions().Nodes);
        if (hasDefaultNodes)
        {
            _trusted = new TrustedSenders(settings.Nodes, _nodes.Has);
        }

        _store = new ClientClusterStore(ClientOf(system), _nodes, Cluster.Policy, LoggersOf(system).CreateLogger("Kv.Hosting"));
        if (_endpoint.IsMapped)
        {
            _ = PublicAddressCheck.RunAsync(system);
        }
    }

    /// <inheritdoc/>
    public async Task<Uri> ListenAsync(Func<Stream, CancellationToken, Task> serve)
    {
        var advertised = _endpoint.Advertised;
        if (_failure is not null)
        {
            return advertised;
        }

        Volatile.Write(ref _serve, serve);
        try
        {
            // The first network has only checked the certificates, before the address was known.
            await _network.DisposeAsync().ConfigureAwait(false);
            _network = CreateNetwork(ReadSettings());
            await _network.ListenAsync(this).ConfigureAwait(false);
        }
        catch (IOException failure)
        {
            _failure = new StartException($"{failure.Message} ({nameof(KvClusterOptions)}.{nameof(KvClusterOptions.Address)})", failure);
        }

        return advertised.Port == 0 ? new UriBuilder(advertised) { Port = _network.Port }.Uri : advertised;
    }

    /// <inheritdoc/>
    public async Task<Stream> ConnectAsync(string url, CancellationToken cancel)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(_connectTimeout);
        try
        {
            return await _network.ConnectAsync(url, new PeerStreamHead(PeerStreamKind.Akka, default, default, default), deadline.Token).ConfigureAwait(false);
        }
        catch (IOException refused) when (_endpoint.Listen.Scheme == "https" && refused.InnerException?.GetBaseException() is HttpIOException)
        {
            throw new IOException(
                $"{url} ended the connection: "
                    + $"it seems to refuse this process's certificate ({nameof(KvClusterOptions)}.{nameof(KvClusterOptions.CertificateFile)})", refused);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new IOException($"{url} did not answer within {_connectTimeout.TotalSeconds:0} s");
        }
    }

    /// <inheritdoc/>
    public Task CloseAsync()
    {
        Volatile.Write(ref _serve, null);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public string? WhyNot(PeerStreamHead head) => head.Kind != PeerStreamKind.Akka ? "this process has no copy of the store" : _trusted.WhyNot(head);

    /// <inheritdoc/>
    public Task ServeAsync(PeerStreamHead head, Stream stream, string remote, CancellationToken ended) =>
        Volatile.Read(ref _serve)?.Invoke(stream, ended) ?? Task.CompletedTask;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_store is not null)
        {
            await _store.DisposeAsync().ConfigureAwait(false);
        }

        if (_ownClient is not null)
        {
            await _ownClient.DisposeAsync().ConfigureAwait(false);
        }

        await _network.DisposeAsync().ConfigureAwait(false);
    }

    private static void RefuseUnknownKeys(Config config)
    {
        var known = KeysOf(ReferenceConfig.Load());
        if (KeysOf(config).Except(known).FirstOrDefault() is { } unknown)
        {
            throw new MisconfiguredException($"kv.akka.{unknown} is not a setting: the settings under kv.akka are {string.Join(", ", known)}.");
        }

        static List<string> KeysOf(Config config) =>
            [.. config.GetConfig("kv.akka").AsEnumerable().Select(static pair => pair.Key).Order(StringComparer.Ordinal)];
    }

    private static string Setting(string key, TimeSpan? time) =>
        time is { } set ? FormattableString.Invariant($"{key} = {(long)set.TotalMilliseconds}ms\n") : "";

    private PeerNetwork CreateNetwork(KvSettings settings) => new(
        settings, new ListenSockets(ReusesPort: false, ReusesAddress: false), TextResponses.NotFound, NullLogger.Instance, TimeProvider.System, _mismatches);

    private static T? ServiceOf<T>(ActorSystem system) => system.Settings.Setup.Get<DependencyResolverSetup>().Value.DependencyResolver.GetService<T>();

    private static ILoggerFactory LoggersOf(ActorSystem system) => ServiceOf<ILoggerFactory>(system) ?? NullLoggerFactory.Instance;

    private static string TextOf(Uri url) => $"{url.Scheme}://{url.Host}:{url.Port}";

    private KvSettings ReadSettings()
    {
        var lists = HoconOverlay.Lists(
            ("kv.peer.listen-urls", [TextOf(_endpoint.Listen)]), ("kv.peer.advertise-urls", [TextOf(_endpoint.Advertised)]), ("kv.akka.nodes", _options.Nodes));
        var tls = HoconOverlay.Text("kv.peer.tls.cert-file", _options.CertificateFile)
            + HoconOverlay.Text("kv.peer.tls.key-file", _options.KeyFile)
            + HoconOverlay.Text("kv.peer.tls.trusted-ca-file", _options.CertificateAuthorityFile);
        return KvSettings.Read(ConfigurationFactory.ParseString(lists + Timeouts + tls).WithFallback(ReferenceConfig.Load()));
    }

    /// <summary>Returns the application's client if the options name no endpoints, and otherwise one of its own.</summary>
    private KvClient ClientOf(ActorSystem system)
    {
        _client ??= _options.Endpoints.Count == 0 ? ServiceOf<KvClient>(system) : null;
        _client ??= _ownClient = new KvClient(new KvClientOptions { Endpoints = [.. _options.Endpoints] }, LoggersOf(system).CreateLogger<KvClient>());
        return _client;
    }

    /// <summary>Chooses the node's address, which depends on the client's endpoints and on all of the application's settings.</summary>
    private void Prepare(ActorSystem system)
    {
        try
        {
            _mismatches = new ChecksumMismatches(LoggersOf(system).CreateLogger("Kv.Hosting"), counter: null, TimeProvider.System);
            var remoting = UsesRemotingSettings ? RemotingSettings.Read(_applicationConfig(), _maxMessageBytes) : new RemotingSettings();
            _endpoint = NodeEndpoint.Resolve(_options, remoting, isWildcard => LocalAddress.Find(ClientOf(system).Connection.Endpoints, isWildcard));
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            _failure = failure is InvalidDataException ? new MisconfiguredException(failure.Message) : failure;
        }
    }
}
