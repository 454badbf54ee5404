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
    private readonly DirectoryInfo _data;
    private readonly IHost _host;

    private KvTestServer(string url, DirectoryInfo data, IHost host) => (Url, _data, _host) = (url, data, host);

    /// <summary>Address for clients.</summary>
    public string Url { get; }

    /// <summary>Starts a server, which accepts calls when the task completes.</summary>
    /// <param name="hocon">Settings as in the service's <c>--hocon</c> file, which override the defaults for tests.</param>
    public static async Task<KvTestServer> StartAsync(string hocon = "")
    {
        var (client, peer) = (FreeUrl(), FreeUrl());
        var data = Directory.CreateTempSubdirectory("kv-test-");
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddAkka("kv-test", akka => akka.WithKvNode($$"""
            kv.data-dir = {{HoconText.Quote(data.FullName)}}
            kv.client { listen-urls = ["{{client}}"], advertise-urls = ["{{client}}"] }
            kv.peer { listen-urls = ["{{peer}}"], advertise-urls = ["{{peer}}"] }
            kv.persistence.journal.first-segment-bytes = 64 KiB
            {{hocon}}
            """));
        var host = builder.Build();
        await host.StartAsync().ConfigureAwait(false);
        return new KvTestServer(client, data, host);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync().ConfigureAwait(false);
        _host.Dispose();
        _data.Delete(recursive: true);
    }

    /// <summary>A loopback address whose port was free a moment ago.</summary>
    private static string FreeUrl()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return $"http://{listener.LocalEndpoint}";
    }
}
