using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Gateway.Config;
using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Logging;
using Kv.Gateway.Tls;
using Kv.Gateway.Tls.Chains;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Kv.Gateway.Peers;

/// <summary>Streams between members, upgraded from HTTP/1.1 requests at the peer URLs. These URLs also serve etcd's peer endpoints.</summary>
/// <remarks>
/// This server is separate from the client server: it starts before there is a leader, and closes idle connections sooner. Each new connection uses the current
/// certificates (<see cref="TlsCertificates"/>).
/// </remarks>
internal sealed partial class PeerNetwork : IPeerNetwork
{
    /// <summary>
    /// Timeout for each step of a connection: the handshake, the wait for a request, and its headers. It disconnects an idle non-member within 10 s.
    /// </summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(4);

    /// <summary>Limit of open connections that are not members' streams.</summary>
    private const int MaxNonMemberConnections = 128;

    private static readonly HttpRequestOptionsKey<KvUrl> UrlKey = new("url");

    private readonly IReadOnlyList<KvUrl> _urls;
    private readonly ListenSockets _sockets;
    private readonly RequestDelegate _pages;
    private readonly KvSettings _settings;
    private readonly TimeProvider _clock;
    private readonly Lock _loading = new();
    private readonly RejectedConnections _rejected;
    private readonly ChecksumMismatches _mismatches;
    private readonly HttpMessageInvoker _client;
    private readonly IPAddress? _from;
    private volatile TlsCertificates? _certificates;
    private KestrelServer? _server;
    private ListenOptions? _listening;

    /// <summary>Creates the network; it neither listens nor connects yet.</summary>
    /// <param name="settings">URLs and certificates.</param>
    /// <param name="sockets">Creates the sockets of listeners.</param>
    /// <param name="pages">Handles requests that are not streams.</param>
    /// <param name="log">Logs rejected connections.</param>
    /// <param name="clock">For certificates' validity.</param>
    /// <param name="mismatches">Reports damaged data; by default only to <paramref name="log"/>.</param>
    /// <exception cref="InvalidDataException">A URL or certificate cannot be used; the message says which.</exception>
    public PeerNetwork(
        KvSettings settings, ListenSockets sockets, RequestDelegate pages, ILogger log, TimeProvider clock, ChecksumMismatches? mismatches = null)
    {
        (_settings, _sockets, _clock) = (settings, sockets, clock);
        _urls = [.. settings.ListenPeerUrls.Select(Parse)];
        Exits = new ExitNotices(clock);
        _pages = pages;
        _rejected = new RejectedConnections(log.PeerRejected, clock);
        _mismatches = mismatches ?? new ChecksumMismatches(log, counter: null, clock);
        _from = settings.ConnectsFromAdvertised
            ? settings.AdvertisePeerUrls.Select(static url => Parse(url).Address)
                .FirstOrDefault(static address => address is not null && !IPAddress.IsLoopback(address))
            : null;
        if (_urls.FirstOrDefault(static url => url.IsTls) is { } secure)
        {
            if (settings.PeerTls.WhyNotListen(secure.ToString()) is { } wrong)
            {
                throw new InvalidDataException(wrong);
            }

            LoadCertificates(secure);
        }

        _client = new HttpMessageInvoker(new SocketsHttpHandler
        {
            ConnectCallback = async (context, cancel) => await DialAsync(context.InitialRequestMessage, cancel).ConfigureAwait(false),
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            PooledConnectionLifetime = TimeSpan.Zero,           // each stream gets a new connection, with the current certificates
        });
    }

    /// <summary>Creates the network of a node, with etcd's peer endpoints.</summary>
    /// <param name="logins">Disposed with the network.</param>
    public static PeerNetwork Create(KvSettings settings, KvServerOptions options, RequestDelegate pages, IPeerLogins logins, NodeMetrics metrics, ILogger log)
    {
        var mismatches = new ChecksumMismatches(log, metrics.Peers.ChecksumMismatches, TimeProvider.System);
        var network = new PeerNetwork(settings, ListenSockets.Of(options), pages, log, TimeProvider.System, mismatches)
        {
            Guard = new PeerGuard(settings, options, logins, TimeProvider.System),
            Browsers = BrowserGuard.Of(options),
        };
        network._certificates?.PublishEnds(metrics, "peer");
        return network;
    }

    public ExitNotices Exits { get; }

    /// <summary>The key that this process proves; null for one that is no member.</summary>
    public PeerKey? OwnKey { get => field ?? Guard?.Key; init; }

    /// <inheritdoc/>
    string IPeerNetwork.Key => OwnKey?.Fingerprint ?? ClusterMember.NoKey;

    /// <summary>Null in a process without a member.</summary>
    private PeerGuard? Guard { get; init; }

    private BrowserGuard? Browsers { get; init; }

    /// <summary>Null until a URL has needed them.</summary>
    public TlsCertificates? Certificates => _certificates;

    /// <inheritdoc cref="RejectedConnections.Recent"/>
    public string? RecentRejection => _rejected.Recent;

    /// <summary>The port that it listens on, when the settings leave the choice to the system.</summary>
    public int Port => _listening?.IPEndPoint?.Port ?? 0;

    /// <inheritdoc/>
    public async Task ListenAsync(IPeerStreamServer streams)
    {
        var options = new KestrelServerOptions { AddServerHeader = false };
        var limits = options.Limits;
        (limits.KeepAliveTimeout, limits.RequestHeadersTimeout) = (StepTimeout, StepTimeout);
        (limits.MinRequestBodyDataRate, limits.MinResponseDataRate) = (null, null);
        (limits.MaxRequestBodySize, limits.MaxConcurrentConnections) = (64 * 1024, MaxNonMemberConnections);
        foreach (var url in _urls)
        {
            Listen(options, url);
        }

        // Process data on the thread that read it, without waking another thread. There are few connections, so each can keep a buffer while it waits, which
        // saves one system call per message.
        var sockets = new SocketTransportOptions
        {
            UnsafePreferInlineScheduling = true,
            WaitForDataBeforeAllocatingBuffer = false,
            NoDelay = true,
            Backlog = 4096,
            CreateBoundListenSocket = _sockets.Bind,
        };
        var reserve = HandleReserve.OfProcess().ForPeersAndMetrics;
        var listeners = new GuardedListenerFactory(
            new SocketTransportFactory(Options.Create(sockets), NullLoggerFactory.Instance), _ => reserve,
            from => _rejected.Log($"{from}", "too few file handles are left"));
        _server = new KestrelServer(Options.Create(options), listeners, NullLoggerFactory.Instance);
        Guard?.Start(streams, (url, cancel) => GetPageAsync(url, KeySurvey.Path, cancel));
        var application = new PeerApplication(streams, ServePageAsync, _rejected, _mismatches) { Guard = Guard, Browsers = Browsers };
        try
        {
            await _server.StartAsync(application, CancellationToken.None).ConfigureAwait(false);
        }
        catch (IOException failure)
        {
            var taken = failure.InnerException is AddressInUseException || failure.InnerException?.InnerException is AddressInUseException;
            throw new IOException($"listen {string.Join(',', _urls)}: bind: {(taken ? "address already in use" : failure.Message)}", failure);
        }
        catch (SocketException failure)
        {
            throw new IOException($"listen {string.Join(',', _urls)}: bind: {failure.Message}", failure);
        }
    }

    /// <inheritdoc/>
    public async Task<Stream> ConnectAsync(string url, PeerStreamHead head, CancellationToken cancel)
    {
        if (KvUrl.TryParse(url, out var target) is { } wrong || (wrong = target.IsConnectable ? null : "it names no address") is not null)
        {
            throw new IOException($"{url} cannot be connected to: {wrong}");   // a member's URL from the Raft log
        }

        using var request = CreateRequest(target, PeerApplication.PathOf(head.Kind));
        var checksum = PeerApplication.Write(request.Headers, head);
        var call = Guard?.BeginCall(request, url, target.IsTls, head);
        try
        {
            var response = await _client.SendAsync(request, cancel).ConfigureAwait(false);
            if (response.StatusCode == HttpStatusCode.SwitchingProtocols)
            {
                var hasChecksums = VerifyResponse(response, [], checksum, url, head);
                var stream = await response.Content.ReadAsStreamAsync(cancel).ConfigureAwait(false);
                await (Guard?.OpenAsync(call!, response, stream, cancel) ?? Task.CompletedTask).ConfigureAwait(false);
                return hasChecksums ? _mismatches.Watch(stream, head.Kind, url, head.To) : stream;
            }

            using (response)
            {
                var body = await response.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false);
                VerifyResponse(response, body, checksum, url, head);   // some reasons make this member stop
                var cause = await ExplainRefusalAsync(url, response.StatusCode, body, cancel).ConfigureAwait(false);
                var error = $"{url}: {(int)response.StatusCode} {cause}";
                var isBelieved = Guard is null || await Guard.BelievesAsync(call!, response, body, cancel).ConfigureAwait(false);
                throw isBelieved ? new IOException(error) : new UntrustedListenerException(error);
            }
        }
        catch (Exception failure) when (failure is HttpRequestException or AuthenticationException or SocketException)
        {
            var cause = failure.GetBaseException();
            throw new IOException($"{url}: {(target.IsTls ? WhyNotTls(cause) : null) ?? Describe(cause, target)}", failure);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            using var now = new CancellationTokenSource(TimeSpan.FromMilliseconds(200));
            await _server.StopAsync(now.Token).ConfigureAwait(false);
            _server.Dispose();
        }

        _client.Dispose();
        if (Guard is not null)
        {
            await Guard.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Creates a GET request for a path, with its query, at a peer URL.</summary>
    private static HttpRequestMessage CreateRequest(KvUrl target, string path)
    {
        var server = target.IsUnix ? new UriBuilder("http", "localhost", 80) : new UriBuilder("http", target.Host, target.Port);
        var request = new HttpRequestMessage(HttpMethod.Get, new Uri(server.Uri, path));
        request.Options.Set(UrlKey, target);
        return request;
    }

    /// <summary>Verifies the response to a request for a stream, and returns whether it has a checksum.</summary>
    /// <exception cref="IOException">The response is damaged; its connection is closed.</exception>
    private bool VerifyResponse(HttpResponseMessage response, ReadOnlySpan<byte> body, string requestChecksum, string url, PeerStreamHead head)
    {
        string ReadHeader(string name) => response.Headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : "";
        var computed = HandshakeChecksum.OfResponse(requestChecksum, (int)response.StatusCode, body);
        var check = HandshakeChecksum.Verify(computed, ReadHeader);
        if (check != HandshakeCheck.Mismatch)
        {
            return check == HandshakeCheck.Matches;
        }

        const string Error = "the response to a request for a stream does not match its checksum";
        response.Dispose();
        _mismatches.Report(url, head.To, Error);
        throw new IOException($"{url}: {Error}");
    }

    private void Listen(KestrelServerOptions kestrel, KvUrl url)
    {
        void Configure(ListenOptions listen)
        {
            listen.Protocols = HttpProtocols.Http1;
            _listening = listen;
            if (url.IsTls)
            {
                listen.Use(new TlsHandshake(_certificates!, [], StepTimeout, _rejected).Use);
            }
        }

        if (url.IsUnix)
        {
            kestrel.Listen(new UnixDomainSocketEndPoint(url.Host), Configure);
        }
        else if (url.Address is { } address)
        {
            kestrel.Listen(new IPEndPoint(address, url.Port), Configure);
        }
        else
        {
            kestrel.ListenLocalhost(url.Port, Configure);
        }
    }

    /// <summary>Loads the certificates once: at the start for an https listener, else at the first connection to an https URL.</summary>
    /// <remarks>While a cluster moves from http to https, members that still listen on http have to connect to those that have moved.</remarks>
    /// <exception cref="InvalidDataException">The settings or files cannot be used.</exception>
    private TlsCertificates LoadCertificates(KvUrl url)
    {
        lock (_loading)
        {
            var tls = _settings.PeerTls;
            if ((!tls.IsEmpty || tls.AutoTls) && tls.WhyNotListen(url.ToString()) is { } wrong)
            {
                throw new InvalidDataException(wrong);
            }

            var hosts = _settings.AdvertisePeerUrls.Select(static own => Parse(own).Host);
            return _certificates ??= new TlsCertificates(tls, Path.Combine(_settings.DataDir, "fixtures", "peer"), hosts, _clock);
        }
    }

    /// <summary>Explains a failed https connection if this member's own certificate is the likely cause; otherwise returns null.</summary>
    private string? WhyNotTls(Exception cause) =>
        _certificates is { Client: null } && cause is not SocketException { SocketErrorCode: not SocketError.ConnectionReset }
            ? $"{cause.Message} (this member has no peer certificate: set --peer-cert-file, --peer-key-file and --peer-trusted-ca-file)"
            : _certificates?.WhyNotOwn();

    /// <summary>Describes a failed connection in Go's words, which etcd logs.</summary>
    private static string Describe(Exception failure, KvUrl target) => (failure as SocketException)?.SocketErrorCode switch
    {
        SocketError.ConnectionRefused => $"dial tcp {target.HostPort}: connect: connection refused",
        SocketError.HostNotFound or SocketError.NoData => $"dial tcp: lookup {target.Host}: no such host",
        SocketError.TryAgain => $"dial tcp: lookup {target.Host}: temporary failure in name resolution",
        _ => failure.Message,
    };

    /// <summary>Connects to a URL, with a TLS handshake for https.</summary>
    private async Task<Stream> DialAsync(HttpRequestMessage request, CancellationToken cancel)
    {
        request.Options.TryGetValue(UrlKey, out var url);
        var socket = url!.IsUnix
            ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            : new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            if (!url.IsUnix && _from is not null)
            {
                socket.Bind(new IPEndPoint(socket.AddressFamily == AddressFamily.InterNetworkV6 ? _from.MapToIPv6() : _from, 0));
            }

            EndPoint target = url.IsUnix ? new UnixDomainSocketEndPoint(url.Host) : new DnsEndPoint(url.Host, url.Port);
            await socket.ConnectAsync(target, cancel).ConfigureAwait(false);
            var stream = new NetworkStream(socket, ownsSocket: true);
            return url.IsTls ? await AuthenticateAsync(stream, url, cancel).ConfigureAwait(false) : stream;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task<Stream> AuthenticateAsync(NetworkStream stream, KvUrl url, CancellationToken cancel)
    {
        TlsCertificates certificates;
        try
        {
            certificates = _certificates ?? LoadCertificates(url);
        }
        catch (InvalidDataException unusable)
        {
            throw new PeerTlsException(unusable.Message);      // no inner exception: the innermost message is logged, and this one names the file
        }

        string? wrong = null;
        var secure = new SslStream(stream);
        try
        {
            await secure.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = url.IsUnix ? "localhost" : url.Host,
                    ClientCertificateContext = certificates.Client,
                    CertificateChainPolicy = ServerCertificate.UnverifiedPolicy(),
                    AllowTlsResume = false,
                    EnabledSslProtocols = certificates.Settings.Versions,
                    CipherSuitesPolicy = TlsHandshake.SuitesOf(certificates.Settings),
                    RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                        (wrong = certificates.WhyNotServer(certificate, chain?.ChainPolicy.ExtraStore ?? [], url.IsUnix ? "localhost" : url.Host)) is null,
                },
                cancel).ConfigureAwait(false);
            return secure;
        }
        catch (AuthenticationException refused)
        {
            await secure.DisposeAsync().ConfigureAwait(false);
            if (wrong is not null)
            {
                _rejected.Log(url.HostPort, wrong);
            }

            throw new PeerTlsException(wrong ?? refused.GetBaseException().Message);
        }
    }

    private static KvUrl Parse(string text) => KvUrl.TryParse(text, out var url) is { } wrong ? throw new InvalidDataException(wrong) : url;
}
