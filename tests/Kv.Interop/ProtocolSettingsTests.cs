using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Settings that operators bring along from ZooKeeper and Consul take effect, or are reported.</summary>
[SystemTier(Suite.Operations)]
public sealed class ProtocolSettingsTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    [Fact]
    public async Task One_setting_allows_large_nodes_on_every_member()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(members: 3, settings: "max-request-bytes = 16MiB");
        foreach (var port in cluster.Ports)
        {
            using var session = await PlainSession.OpenAsync(port);
            Assert.Equal(0, await session.CallAsync(new Request(Opcode.Create, $"/{port}", new byte[(16 << 20) - 100], Acl.Open, 0)));
            Assert.Equal(0, await session.CallAsync(new Request(Opcode.GetData, $"/{port}", false)));
        }
    }

    [Fact]
    public async Task One_setting_allows_large_values_in_Consul_s_API()
    {
        await File.WriteAllTextAsync(_file, "kv.consul.max-value-bytes = 4MiB");
        var consul = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var server = await KvServer.StartAsync($"--hocon={_file}", "--enable-consul", $"--listen-consul-urls={consul}", "--listen-consul-dns=");
        using var http = new HttpClient();
        using var value = new ByteArrayContent(new byte[4 << 20]);

        using var response = await http.PutAsync(new Uri($"{consul}/v1/kv/large?flags=1&cas=0"), value);

        Assert.Equal("true", await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task The_start_logs_an_ignored_zoo_cfg_and_a_conflict()
    {
        await File.WriteAllTextAsync(_file, "tickTime=2000\nclientPort=2181\n");
        await using var server = await KvServer.StartAsync($"--hocon={_file}", "--backup-interval=1h");
        await server.TerminateAsync();

        Assert.Contains("nothing in the HOCON file is a setting", server.Log, StringComparison.Ordinal);
        Assert.Contains("settings contradict each other", server.Log, StringComparison.Ordinal);
    }

    public void Dispose() => File.Delete(_file);
}
