using System.Globalization;
using System.Net.Security;
using System.Text.Json;
using Kv.Interop.Tenants;
using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>Ordinary loads that a member with 256 MiB must serve without a refusal.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class ManyClientsTests : IDisposable
{
    private readonly List<IDisposable> _open = [];

    public void Dispose() => _open.ForEach(static open => open.Dispose());

    [InteropFact("memory-limit")]
    public async Task Bursts_of_large_values_on_one_connection_are_stored()
    {
        const int Burst = 150;
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var client = new StoreClient(member.Server);

        foreach (var numbers in Enumerable.Range(0, 3 * Burst).Chunk(Burst))
        {
            await Task.WhenAll(numbers.Select(number => client.Keys.PutAsync(StoreClient.PutOf(StoreClient.Key(number), 700_000)).ResponseAsync));
        }

        Assert.Equal(3 * Burst, await client.CountIntactAsync(pageKeys: 10));
    }

    [InteropFact("memory-limit")]
    public async Task Large_values_of_many_Json_and_Consul_clients_are_stored()
    {
        const int Clients = 100, ValueBytes = 500_000;
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var http = new HttpClient();

        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async number =>
        {
            var key = StoreClient.Key(number);
            using var json = new StringContent(JsonSerializer.Serialize(new { key = key.ToBase64(), value = TestValues.Create(key.Span, ValueBytes) }));
            using var put = await http.PostAsync(new Uri($"{member.Server.Url}/v3/kv/put"), json);
            put.EnsureSuccessStatusCode();
            using var plain = new ByteArrayContent(TestValues.Create($"{StoreClient.Prefix}{number}", ValueBytes));
            using var set = await http.PutAsync(new Uri($"http://127.0.0.1:{member.ConsulPort}/v1/kv/{number}"), plain);
            set.EnsureSuccessStatusCode();
        }));

        using var client = new StoreClient(member.Server);
        Assert.Equal(2 * Clients, await client.CountIntactAsync(pageKeys: 10));
    }

    [InteropFact("memory-limit")]
    public async Task Clients_with_TLS_behind_one_proxy_are_connected()
    {
        using var certificates = new Certificates();
        var (cert, key) = certificates.Make("member", "127.0.0.1");
        await using var member = new SmallMember();
        member.Server.UseFlags($"--cert-file={cert}", $"--key-file={key}");
        await member.Server.LaunchAsync();
        var tls = certificates.ForClient(null);
        tls.TargetHost = "127.0.0.1";

        for (var i = 0; i < 2000; i++)
        {
            var connection = new SslStream(await StoreClient.ConnectAsync("127.0.0.1", member.Server.Port));
            _open.Add(connection);
            await connection.AuthenticateAsClientAsync(tls);
            await connection.WriteAsync(Http2Frames.Preface);
            Assert.Equal(1, await connection.ReadAsync(new byte[1]));
        }
    }

    [InteropFact("memory-limit")]
    public async Task One_connection_gets_100_000_watchers()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var client = new StoreClient(member.Server);
        using var call = await client.WatchAsync();

        Assert.Equal("", await StoreClient.AddWatchersAsync(call, count: 100_000));

        var put = StoreClient.PutOf(StoreClient.Key(99_999), valueBytes: 100);
        await client.Keys.PutAsync(put);
        for (var watcher = 0; watcher < 2; watcher++)          // that of all keys, and that of this key
        {
            Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None));
            Assert.Equal(put.Value, Assert.Single(call.ResponseStream.Current.Events).Kv.Value);
        }
    }

    [InteropFact("memory-limit")]
    public async Task One_ZooKeeper_session_gets_100_000_watches()
    {
        const int NoNode = -101;
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var session = await TreeSession.OpenAsync(member.ZooKeeperPort);

        foreach (var numbers in Enumerable.Range(0, 100_000).Chunk(500))
        {
            var errors = await session.CallAsync([.. numbers.Select(static number => new Request(Opcode.Exists, $"/missing{number}", true))]);
            Assert.All(errors, static error => Assert.Equal(NoNode, error));
        }
    }

    /// <summary>cgroup v1 does not count the sockets, so the test reads their queues.</summary>
    [InteropFact("memory-limit")]
    public async Task Clients_that_stop_reading_leave_little_in_the_kernel()
    {
        const int Connections = 50;
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var client = new StoreClient(member.Server);
        await client.PutAsync(keys: 30, valueBytes: 100_000, perTxn: 1);
        byte[] request = [.. Http2Frames.Preface, .. Http2Frames.LargeWindows, .. Http2Frames.ListAll()];

        for (var i = 0; i < Connections; i++)
        {
            var connection = await StoreClient.ConnectAsync("127.0.0.1", member.Server.Port);
            _open.Add(connection);
            await connection.WriteAsync(request);
            await connection.ReadExactlyAsync(new byte[1000]);
        }

        await Eventually.HoldsAsync(() => SendQueues(member.Server.Port).Count(static bytes => bytes > 0) >= Connections);
        await client.AssertServedAsync();
        Assert.InRange(SendQueues(member.Server.Port).Max(), 1, 256 * 1024);
        Assert.Equal(30, await client.CountIntactAsync());
    }

    private static IEnumerable<int> SendQueues(int port) =>
        from line in File.ReadLines("/proc/net/tcp")
        let fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
        where fields[1] == $"0100007F:{port:X4}"
        select int.Parse(fields[4].Split(':')[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}
