using System.Net.Security;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Kv.Gateway.Tests.Tls;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Process;

/// <summary>
/// Tests ten thousand concurrent connections that never finish their handshake. The server is a separate process, because each connection needs a
/// file descriptor on both sides.
/// </summary>
[Collection(Alone.Name)]
[SystemTier(Suite.Timing)]
public sealed class HandshakeFloodTests
{
    private const string Measured = "the longest connection of each crowd";
    private static readonly TimeLimit _limit = new(seconds: 10, checksMaximum: TestLength.IsLong);

    [Fact]
    public Task Ten_thousand_unfinished_handshakes_block_no_client_and_do_not_flood_the_log() => _limit.CheckAsync(Measured, async () =>
    {
        using var known = new Certificates();
        var (cert, key) = known.Make("server", "127.0.0.1");
        await using var server = await KvServer.StartAsync($"--cert-file={cert}", $"--key-file={key}");
        using var channel = Connect(server);
        var longest = await Strangers.CrowdAsync(server.Port, 10_000, new Prng(11), () => PutAsync(channel));
        using var later = Connect(server);
        await PutAsync(later);
        Assert.InRange(server.Log.Split('\n').Count(static line => line.Contains("rejected connection", StringComparison.Ordinal)), 1, 100);
        return longest;
    });

    [Theory]
    [InlineData("http")]
    [InlineData("https")]
    public Task The_peer_port_closes_unfinished_handshakes_within_ten_seconds(string scheme) => _limit.CheckAsync(Measured, async () =>
    {
        using var known = new Certificates();
        var (cert, key) = known.Make("member", "127.0.0.1");
        await using var server = KvServer.Prepare("default", scheme == "https" ? [$"--peer-cert-file={cert}", $"--peer-key-file={key}"] : []);
        server.PeerScheme = scheme;
        await server.LaunchAsync();
        using var channel = Connect(server);
        return await Strangers.CrowdAsync(server.PeerPort, 2000, new Prng(11), () => PutAsync(channel));
    });

    private static GrpcChannel Connect(KvServer server) => GrpcChannel.ForAddress(server.Url, new GrpcChannelOptions
    {
        HttpHandler = new SocketsHttpHandler
        {
            // This machine does not trust the test's CA; all other checks must pass.
            SslOptions = new SslClientAuthenticationOptions
            {
                RemoteCertificateValidationCallback = static (_, _, _, errors) => errors == SslPolicyErrors.RemoteCertificateChainErrors,
            },
        },
        DisposeHttpClient = true,
    });

    private static async Task PutAsync(ChannelBase channel) => await new Api.KV.KVClient(channel).PutAsync(new PutRequest { Key = NodeHost.B("k") });
}
