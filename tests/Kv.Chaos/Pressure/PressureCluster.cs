using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Grpc.Net.Client;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Chaos.Pressure;

/// <summary>The members of one seed, and the connections to them.</summary>
internal sealed class PressureCluster : IAsyncDisposable
{
    private readonly Certificates? _certificates;
    private readonly List<PressureMember> _members = [];
    private readonly Dictionary<PressureMember, GrpcChannel> _channels;
    private readonly SslClientAuthenticationOptions? _tls, _http2Tls;

    /// <summary>Thousands of handshakes at once would share the harness's processors, and all end late.</summary>
    private static readonly SemaphoreSlim _connecting = new(initialCount: 64);

    /// <param name="build">As <see cref="KvServer.Build"/>.</param>
    public PressureCluster(Machine machine, string? build)
    {
        _certificates = machine.HasTls ? new Certificates() : null;
        var client = machine.HasClientCertificates ? _certificates?.Make("client") : null;
        _tls = _certificates?.ForClient(client);
        _tls?.TargetHost = "127.0.0.1";
        _http2Tls = _certificates?.ForClient(client);
        _http2Tls?.TargetHost = "127.0.0.1";
        _http2Tls?.ApplicationProtocols = [SslApplicationProtocol.Http2];
        string[] flags = _certificates?.Make("member", "127.0.0.1") is var (cert, key) ? [$"--cert-file={cert}", $"--key-file={key}"] : [];
        string[] authority = client is null ? [] : [$"--trusted-ca-file={_certificates!.AuthorityFile}"];
        Servers = new ProcessCluster(machine.Members, configure: server =>
        {
            server.Build = build;
            _members.Add(new PressureMember(server, machine, [.. flags, .. authority]));
        });
        _channels = _members.ToDictionary(static member => member, member => GrpcChannel.ForAddress(member.Server.Url, new GrpcChannelOptions
        {
            HttpHandler = CreateHandler(client: 250 * 250),
            DisposeHttpClient = true,
            MaxReceiveMessageSize = null,
        }));
    }

    public ProcessCluster Servers { get; }

    public IReadOnlyList<PressureMember> Members => _members;

    /// <summary>Describes each member that has ended by itself, with its reason if it has logged one.</summary>
    public IEnumerable<string> Exits => Servers.SelectMany(static server => server.UnexpectedExits.Select(exit => $"{exit}: {ReasonOf(server)}"));

    /// <summary>Connects from the client's own loopback address, which stands for its machine.</summary>
    public async ValueTask<Stream> ConnectAsync(int client, int port, bool isHttp2, CancellationToken cancellation)
    {
        await _connecting.WaitAsync(cancellation);
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            socket.Bind(new IPEndPoint(new IPAddress([127, 1, (byte)(client / 250), (byte)((client % 250) + 1)]), 0));
            await socket.ConnectAsync(IPAddress.Loopback, port, cancellation);
            var plain = new NetworkStream(socket, ownsSocket: true);
            if ((isHttp2 ? _http2Tls : _tls) is not { } tls)
            {
                return plain;
            }

            var secured = new SslStream(plain);
            await secured.AuthenticateAsClientAsync(tls, cancellation);
            return secured;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
        finally
        {
            _connecting.Release();
        }
    }

    public SocketsHttpHandler CreateHandler(int client) => new()
    {
        UseProxy = false,
        ConnectCallback = (context, cancellation) =>
            ConnectAsync(client, context.DnsEndPoint.Port, context.InitialRequestMessage.Version == HttpVersion.Version20, cancellation),
    };

    /// <summary>Returns the channel of the harness itself.</summary>
    public GrpcChannel ChannelTo(PressureMember member) => _channels[member];

    public async Task<PressureMember> FindLeaderAsync()
    {
        PressureMember? leader = null;
        await Eventually.AnswersAsync(async () =>
        {
            var metrics = await Task.WhenAll(_members.Select(static member => member.ReadMetricsAsync()));
            leader = _members.Where((_, index) => metrics[index]["etcd_server_is_leader"] > 0).FirstOrDefault();
            return leader is not null;
        });
        return leader!;
    }

    public async ValueTask DisposeAsync()
    {
        _members.ForEach(member => _channels[member].Dispose());
        await Servers.DisposeAsync();
        _members.ForEach(static member => member.Dispose());
        _certificates?.Dispose();
    }

    private static string ReasonOf(KvServer server)
    {
        const int MaxLength = 1500;
        var fatal = server.Log.Split('\n').LastOrDefault(static line => line.Contains("\"level\":\"fatal\"", StringComparison.Ordinal));
        var reason = fatal ?? server.LogTail(3);
        return reason[..Math.Min(reason.Length, MaxLength)];
    }
}
