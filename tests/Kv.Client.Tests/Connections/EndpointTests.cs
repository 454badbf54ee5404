using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests.Connections;

[SystemTier(Suite.Core)]
public sealed class EndpointTests
{
    /// <summary>The monitor replaces the connections of a member that does not answer a probe, as during a slow handshake.</summary>
    [Fact]
    public async Task A_write_whose_connection_is_replaced_during_the_handshake_is_applied_once()
    {
        using var certificates = new Certificates();
        var (cert, key) = certificates.Make("server", "127.0.0.1");
        await using var server = await KvServer.StartAsync($"--cert-file={cert}", $"--key-file={key}");
        for (var revision = 2; revision < 50; revision++)        // the request races with the shutdown of its connection
        {
            var answer = await PutWhileReconnectingAsync(server.Url, certificates.AuthorityFile);
            Assert.Equal(revision, answer.Header.Revision);
        }
    }

    private static async Task<PutResponse> PutWhileReconnectingAsync(string url, string authorityFile)
    {
        var options = new KvClientOptions { CertificateAuthorityFile = authorityFile };
        using var endpoint = Endpoint.One(url, options, connectTimeout: Eventually.Limit);
        options.ConfigureTls = _ =>
        {
            options.ConfigureTls = null;
            endpoint.Reconnect();
        };

        var put = new PutRequest { Key = ByteString.CopyFromUtf8("key") };
        return await endpoint.CallAsync(Rpcs.Put, put, headers: null, TestContext.Current.CancellationToken);
    }
}
