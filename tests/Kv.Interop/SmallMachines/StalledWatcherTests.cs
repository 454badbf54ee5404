using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>JSON watchers with TLS take nearly all connections of a member with 256 MiB, and read nothing. They cost the most memory of all clients.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class StalledWatcherTests : IDisposable
{
    private const string Key = "dw==";

    private readonly Certificates _certificates = new();
    private readonly List<SslStream> _watchers = [];

    public void Dispose()
    {
        CloseWatchers();
        _certificates.Dispose();
    }

    [InteropFact("memory-limit")]
    public Task The_program_survives_stalled_watchers() => AssertSurvivesAsync(KvServer.Assembly());

    /// <summary>The runtime needs more memory outside the heap than the native program.</summary>
    [InteropFact("memory-limit")]
    public Task The_build_for_the_runtime_survives_stalled_watchers() => AssertSurvivesAsync(KvServer.RuntimeAssembly());

    private static async Task<bool> TryPutAsync(HttpClient http, int bytes)
    {
        try
        {
            var value = TestValues.Create(Convert.FromBase64String(Key), bytes, write: Stopwatch.GetTimestamp());
            using var response = await http.PostAsJsonAsync("/v3/kv/put", new { key = Key, value });
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;                                      // during the shortage, the writer of a large value may be disconnected too
        }
    }

    private async Task AssertSurvivesAsync(string build)
    {
        await using var member = new SmallMember();
        var server = member.Server;
        server.Build = build;
        await server.LaunchAsync();
        using var filler = new StoreClient(server);
        await filler.PutAsync(keys: 220_000, valueBytes: 200, perTxn: 100);
        var (cert, key) = _certificates.Make("member", "127.0.0.1");
        server.UseFlags($"--cert-file={cert}", $"--key-file={key}");
        await member.KillAndRestartAsync();

        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = _certificates.ForClient(null) }) { BaseAddress = new Uri(server.Url) };
        foreach (var (bytes, puts) in ((int, int)[])[(100_000, 5), (1_000_000, 2)])
        {
            await OpenWatchersAsync(server.Port);
            for (var i = 0; i < puts; i++)
            {
                await AssertStoredAsync(bytes);
            }

            CloseWatchers();
            await AssertStoredAsync(bytes);
        }

        server.UseFlags();
        await member.KillAndRestartAsync();
        using var reader = new StoreClient(server);
        Assert.Equal(220_000, await reader.CountIntactAsync());
        var written = await reader.Keys.RangeAsync(new RangeRequest { Key = ByteString.FromBase64(Key) });
        Assert.Equal(1, StoreClient.CountIntact(written.Kvs));

        Task AssertStoredAsync(int bytes) => Eventually.HoldsAsync(() =>
        {
            SmallMember.AssertSurvived(server);
            return TryPutAsync(http, bytes);
        });
    }

    /// <summary>Opens watchers until one is refused, and then leaves a few connections to the writer.</summary>
    private async Task OpenWatchersAsync(int port)
    {
        const int Least = 350, Spare = 4;
        var tls = _certificates.ForClient(null);
        tls.TargetHost = "127.0.0.1";
        await Eventually.HoldsAsync(async () =>
        {
            while (await TryWatchAsync(port, tls) is { } watcher)
            {
                _watchers.Add(watcher);
            }

            return _watchers.Count >= Least;                   // the member may still be closing the previous ones
        });
        _watchers[..Spare].ForEach(static watcher => watcher.Dispose());
    }

    private async Task<SslStream?> TryWatchAsync(int port, SslClientAuthenticationOptions tls)
    {
        const int PerAddress = 8;                              // few enough to get the reserved connections
        const string Body = $$"""{"create_request": {"key": "{{Key}}"} }""";
        SslStream? watcher = null;
        try
        {
            var connection = await StoreClient.ConnectAsync($"127.0.0.{2 + (_watchers.Count / PerAddress)}", port);
            watcher = new SslStream(connection);
            connection.Socket.ReceiveBufferSize = 4096;
            await watcher.AuthenticateAsClientAsync(tls);
            await watcher.WriteAsync(Encoding.ASCII.GetBytes($"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {Body.Length}\r\n\r\n{Body}"));
            await watcher.ReadExactlyAsync(new byte[1]).AsTask().WaitAsync(Eventually.Limit);
            return watcher;
        }
        catch (Exception refused) when (refused is IOException or SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            await (watcher?.DisposeAsync() ?? ValueTask.CompletedTask);
            return null;
        }
    }

    private void CloseWatchers()
    {
        _watchers.ForEach(static watcher => watcher.Dispose());
        _watchers.Clear();
    }
}
