using System.Net;
using System.Net.Sockets;
using Akka.Hosting;
using Kv.Actors.Settings;
using Kv.Hosting;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Testing;

/// <summary>A server for tests, in the process of the test, with its own ports and data. Disposing of it deletes the data.</summary>
/// <example><code>
/// await using var server = await KvTestServer.StartAsync();
/// await using var kv = new KvClient(server.Url);
/// </code></example>
public sealed class KvTestServer : IAsyncDisposable
{
    private const int MaxAttempts = 5;

    private readonly DirectoryInfo _data;
    private readonly IHost _host;

    private KvTestServer(string url, DirectoryInfo data, IHost host) => (Url, _data, _host) = (url, data, host);

    /// <summary>Address for clients.</summary>
    public string Url { get; }

    /// <summary>Starts a server, which accepts calls when the task completes.</summary>
    /// <param name="hocon">Settings as in the service's <c>--hocon</c> file, which override the defaults for tests.</param>
    public static Task<KvTestServer> StartAsync(string hocon = "") => StartAsync(hocon, FreeUrls);

    /// <summary>Chooses other ports if a listener or an outgoing connection has taken one while the member started.</summary>
    internal static async Task<KvTestServer> StartAsync(string hocon, Func<(string Client, string Peer)> chooseUrls)
    {
        for (var attempt = 1; ; attempt++)
        {
            var (client, peer) = chooseUrls();
            var data = Directory.CreateTempSubdirectory("kv-test-");
            var server = new KvTestServer(client, data, BuildHost(data, client, peer, hocon));
            try
            {
                await server._host.StartAsync().ConfigureAwait(false);
                return server;
            }
            catch (Exception failure)
            {
                // The stop fails if invalid settings have kept the host from creating its services.
                await server._host.StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                server.Delete();
                var isPortTaken = failure.GetBaseException() is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse };
                if (!isPortTaken || attempt == MaxAttempts)
                {
                    throw;
                }
            }
        }
    }

    private static IHost BuildHost(DirectoryInfo data, string client, string peer, string hocon)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddAkka("kv-test", akka => akka.WithKvNode($$"""
            kv.data-dir = {{HoconText.Quote(data.FullName)}}
            kv.client { listen-urls = ["{{client}}"], advertise-urls = ["{{client}}"] }
            kv.peer { listen-urls = ["{{peer}}"], advertise-urls = ["{{peer}}"] }
            kv.persistence.journal.first-segment-bytes = 64 KiB
            {{hocon}}
            """));
        return builder.Build();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync().ConfigureAwait(false);
        Delete();
    }

    private void Delete()
    {
        _host.Dispose();
        _data.Delete(recursive: true);
    }

    /// <summary>Two different loopback addresses whose ports were free a moment ago.</summary>
    private static (string Client, string Peer) FreeUrls()
    {
        using var client = new TcpListener(IPAddress.Loopback, 0);
        using var peer = new TcpListener(IPAddress.Loopback, 0);
        client.Start();
        peer.Start();
        return ($"http://{client.LocalEndpoint}", $"http://{peer.LocalEndpoint}");
    }
}
