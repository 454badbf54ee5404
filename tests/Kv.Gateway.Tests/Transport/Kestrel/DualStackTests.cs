using System.Net;
using DnsClient;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Kv.Testing.Processes;
using Xunit;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Kestrel;

/// <summary>Tests a node whose listeners are all on <c>0.0.0.0</c>. The peer listener is in <c>PeerNetworkTests</c>.</summary>
public sealed class DualStackTests : IDisposable
{
    private readonly string _audit = Path.GetTempFileName();

    public void Dispose() => File.Delete(_audit);

    [Theory]
    [InlineData("built-in")]
    [InlineData("aspnetcore")]
    public async Task Every_listener_serves_both_families_and_reports_IPv4_clients_as_IPv4(string grpcServer)
    {
        var (client, metrics, consul, dns) = (FreePorts.Next(), FreePorts.Next(), FreePorts.Next(), FreePorts.Next());
        await using (var node = new Host(
            $"--grpc-server={grpcServer}", $"--listen-client-urls=http://0.0.0.0:{client}", $"--listen-metrics-urls=http://0.0.0.0:{metrics}",
            "--enable-consul", $"--listen-consul-urls=http://0.0.0.0:{consul}", $"--listen-consul-dns=0.0.0.0:{dns}", $"--audit-log-path={_audit}"))
        {
            await node.InitializeAsync();
            using var http = new HttpClient();
            foreach (var address in Loopbacks.All)
            {
                using var channel = GrpcChannel.ForAddress($"http://{new IPEndPoint(address, client)}");
                await new Api.KV.KVClient(channel).PutAsync(new PutRequest { Key = NodeHost.B("k") });
                foreach (var (port, path) in ((int, string)[])[(client, "livez"), (metrics, "livez"), (consul, "v1/status/leader")])
                {
                    Assert.NotEmpty(await http.GetStringAsync($"http://{new IPEndPoint(address, port)}/{path}"));
                }

                foreach (var isTcp in (bool[])[false, true])
                {
                    var resolver = new LookupClient(new LookupClientOptions(new IPEndPoint(address, dns)) { UseTcpOnly = isTcp, UseTcpFallback = false });
                    Assert.Single((await resolver.QueryAsync("consul", QueryType.SOA)).Answers);
                }
            }
        }

        Assert.Contains("\"from\":\"127.0.0.1:", File.ReadLines(_audit).First(), StringComparison.Ordinal);
    }

    private sealed class Host(params string[] flags) : NodeHost("", flags);
}
