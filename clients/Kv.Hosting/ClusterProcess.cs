using System.Net;
using Akka.Configuration;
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
    private readonly KvSettings _settings;
    private readonly Uri _address;
    private readonly PeerNetwork _network;
    private readonly TrustedSenders _trusted;
    private readonly NodeAddresses _nodes = new();
    private Func<Stream, CancellationToken, Task>? _serve;
    private ClientClusterStore? _store;
    private KvClient? _ownClient;
    private IOException? _failure;

    /// <summary>Reads the options; it neither listens nor connects yet.</summary>
    /// <exception cref="InvalidDataException">An option is invalid; the message names it.</exception>
    public ClusterProcess(KvClusterOptions options)
    {
        _options = options;
        _address = Uri.TryCreate(options.Address, UriKind.Absolute, out var address) && address is { Scheme: "http" or "https", AbsolutePath: "/" }
            ? address
            : throw new InvalidDataException(
                $"{nameof(KvClusterOptions)}.{nameof(KvClusterOptions.Address)} is \"{options.Address}\": it must be http://HOST:PORT or https://HOST:PORT");
        _settings = KvSettings.Read(ConfigurationFactory.ParseString(HoconOverlay.Lists(
                ("kv.peer.listen-urls", [ListenUrl()]), ("kv.peer.advertise-urls", [options.Address]), ("kv.akka.nodes", options.Nodes))
            + Timeouts
            + HoconOverlay.Text("kv.peer.tls.cert-file", options.CertificateFile)
            + HoconOverlay.Text("kv.peer.tls.key-file", options.KeyFile)
            + HoconOverlay.Text("kv.peer.tls.trusted-ca-file", options.CertificateAuthorityFile)).WithFallback(ReferenceConfig.Load()));
        _trusted = new TrustedSenders(_settings.Akka.Nodes, _nodes.Has);
        _network = new PeerNetwork(
            _settings, new ListenSockets(ReusesPort: false, ReusesAddress: false), TextResponses.NotFound, NullLogger.Instance, TimeProvider.System);
        Cluster = new EmbeddedCluster(this, _settings.MaxPeerMessageBytes, _settings.Akka.Timeouts);
    }

    /// <summary>The application's actor system in the cluster.</summary>
    public EmbeddedCluster Cluster { get; }

    private string Timeouts => TimeoutsOf(_options);

    /// <summary>The times of the options that are set, as HOCON.</summary>
    public static string TimeoutsOf(KvClusterOptions options) => Setting("kv.akka.lease", options.Lease) + Setting("kv.akka.down-after", options.DownAfter);

    /// <summary>Connects to the store. The node joins the cluster once the store responds.</summary>
    /// <param name="config">The actor system's configuration, for the times that the options do not set.</param>
    /// <param name="client">The application's client; null creates a new one.</param>
    /// <param name="logs">The host's loggers.</param>
    /// <exception cref="IOException">The address cannot be bound; the message names it.</exception>
    public void Start(Config config, KvClient? client, ILoggerFactory logs)
    {
        if (_failure is not null)
        {
            throw new StartException($"{_failure.Message} ({nameof(KvClusterOptions)}.{nameof(KvClusterOptions.Address)})", _failure);
        }

        RefuseUnknownKeys(config);
        Cluster.Policy.Timeouts = AkkaSettings.Read(ConfigurationFactory.ParseString(Timeouts).WithFallback(config), electionTimeout: TimeSpan.Zero).Timeouts;
        client ??= _ownClient = new KvClient(new KvClientOptions { Endpoints = [.. _options.Endpoints] }, logs.CreateLogger<KvClient>());
        _store = new ClientClusterStore(client, _nodes, Cluster.Policy, logs.CreateLogger("Kv.Hosting"));
    }

    /// <inheritdoc/>
    public async Task<Uri> ListenAsync(Func<Stream, CancellationToken, Task> serve)
    {
        Volatile.Write(ref _serve, serve);
        try
        {
            await _network.ListenAsync(this).ConfigureAwait(false);
        }
        catch (IOException failure)
        {
            _failure = failure;                                // reported at the start; Akka.Remote would print pages of stack traces
        }

        return _address.Port == 0 ? new UriBuilder(_address) { Port = _network.Port }.Uri : _address;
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
        catch (IOException refused) when (_address.Scheme == "https" && refused.InnerException?.GetBaseException() is HttpIOException)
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

    /// <summary>The address to listen on. A host name becomes the wildcard address, because it may resolve to this machine only elsewhere.</summary>
    private string ListenUrl() => _address.HostNameType == UriHostNameType.Dns && _address.Host != "localhost"
        ? $"{_address.Scheme}://{IPAddress.Any}:{_address.Port}"
        : _options.Address;
}
