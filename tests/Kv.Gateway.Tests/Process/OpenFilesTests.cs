using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests a process that may open few files, under more connections than that.</summary>
[SystemTier(Suite.Operations)]
public sealed class OpenFilesTests
{
    private const int Files = 256, Clients = 400;

    /// <summary>
    /// Regression: without a free handle the runtime exited with "Out of memory.", or permanently failed a page whose code it could not load.
    /// </summary>
    [Fact]
    public async Task Connections_leave_file_handles_for_the_log_and_refused_clients_get_the_reason()
    {
        await using var server = await KvServer.StartUnderAsync(["/bin/sh", "-c", $"ulimit -n {Files}; exec \"$@\"", "sh"], "--log-level=info");
        using var channel = GrpcChannel.ForAddress($"http://{server.Endpoint}");
        var kv = new KV.KVClient(channel);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[1_000_000]) };
        await kv.PutAsync(put);
        var clients = new List<TcpClient>();
        try
        {
            foreach (var port in (int[])[server.Port, server.PeerPort])
            {
                for (var i = 0; i < Clients; i++)
                {
                    var client = new TcpClient();
                    clients.Add(client);
                    await client.ConnectAsync(IPAddress.Loopback, port);
                }
            }

            await server.LogHasAsync($"LimitNOFILE= of a systemd unit)\",\"open-files-limit\":{Files}");
            for (var i = 0; i < 80; i++)
            {
                await kv.PutAsync(put);                        // more than a segment of the log holds, so it opens the next
            }
        }
        finally
        {
            clients.ForEach(static client => client.Dispose());
        }

        Assert.Single(server.Log.Split('\n'), static line => line.Contains("turning clients away", StringComparison.Ordinal));
        using var http = new HttpClient { BaseAddress = new Uri(server.Url) };
        await http.GetStringAsync(new Uri("/health", UriKind.Relative));          // the first page, whose code was not loaded yet
    }
}
