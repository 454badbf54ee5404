using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>Plants holders of memory that no estimate knows, in a member's heap and in its control group.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class UncountedMemoryTests : IDisposable
{
    private const int PlantedMebibytes = 110;
    private const string Refusal = "etcdserver: too many requests";

    private readonly string _file = $"/dev/shm/kv-test-{Guid.NewGuid():N}";
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose()
    {
        File.Delete(_file);
        _http.Dispose();
    }

    [InteropFact("memory-limit")]
    public async Task A_file_in_memory_makes_a_leaking_client_get_refused_earlier_until_it_is_deleted()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        await PlantFileAsync(member);

        using var leaking = new StoreClient(member.Server, "127.0.0.2");
        using var watch = leaking.Watches.Watch();
        Assert.Contains("too many watchers", await StoreClient.AddWatchersAsync(watch, count: 215_000), StringComparison.Ordinal);
        using var other = new StoreClient(member.Server);
        await other.AssertServedAsync();

        File.Delete(_file);
        await Eventually.HoldsAsync(async () => await ReadUncountedAsync(member) == 0);
    }

    [InteropFact("memory-limit")]
    public async Task Beside_a_file_in_memory_keys_are_refused_while_they_can_still_be_deleted()
    {
        await using var member = new SmallMember(hocon: SmallMember.KeepsHistory);
        await member.Server.LaunchAsync();
        await PlantFileAsync(member);
        using var client = new StoreClient(member.Server);

        var refusal = await Assert.ThrowsAsync<RpcException>(() => client.PutAsync(keys: 500_000, valueBytes: 16, perTxn: 100));

        Assert.Equal(Refusal, refusal.Status.Detail);
        await DeleteAndCompactAsync(client);
        Assert.Equal(1, await client.CountIntactAsync());
    }

    /// <summary>Each response is charged for its references, but not for the keys that only it keeps after their compaction.</summary>
    [InteropFact("memory-limit")]
    public async Task Slowly_read_lists_that_keep_compacted_keys_are_measured_and_disconnected()
    {
        const int Generations = 6, Transactions = 400, Puts = 100;
        const string Body = """{"key":"AA==","range_end":"AA=="}""";
        await using var member = new SmallMember(hocon: SmallMember.KeepsHistory);
        await member.Server.LaunchAsync();
        using var client = new StoreClient(member.Server);
        List<NetworkStream> readers = [];
        for (var generation = 0; generation < Generations; generation++)
        {
            for (var batch = 0; batch < Transactions; batch++)
            {
                await Eventually.HoldsAsync(() => TryPutAsync(client, ((generation * Transactions) + batch) * Puts, Puts));
                await Task.WhenAll(readers.Select(ReadLittleAsync));
            }

            readers.Add(await StoreClient.ConnectAsync("127.0.0.2", member.Server.Port));
            await readers[^1].WriteAsync(Encoding.ASCII.GetBytes($"POST /v3/kv/range HTTP/1.1\r\nHost: kv\r\nContent-Length: {Body.Length}\r\n\r\n{Body}"));
            await readers[^1].ReadExactlyAsync(new byte[1]);
            await DeleteAndCompactAsync(client);
        }

        Assert.Contains("disconnecting a client", member.Server.Log, StringComparison.Ordinal);
        readers.ForEach(static reader => reader.Dispose());
    }

    private static async Task<bool> TryPutAsync(StoreClient client, int first, int count)
    {
        var keys = Enumerable.Range(first, count).Select(static number => ByteString.CopyFromUtf8($"{StoreClient.Prefix}{number:D1000}"));
        var puts = keys.Select(static key => new RequestOp { RequestPut = StoreClient.PutOf(key, valueBytes: 16) });
        try
        {
            await client.Keys.TxnAsync(new TxnRequest { Success = { puts } });
            return true;
        }
        catch (RpcException refused) when (refused.Status.Detail == Refusal)
        {
            return false;
        }
    }

    /// <summary>Reads enough to keep the server from closing the connection as idle. A read fails once the server has evicted the client.</summary>
    private static async Task ReadLittleAsync(NetworkStream reader)
    {
        Task reading = reader.ReadAsync(new byte[8192]).AsTask();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    /// <summary>Leaves one key, because only a compaction after a later write removes the deletions.</summary>
    private static async Task DeleteAndCompactAsync(StoreClient client)
    {
        await client.Keys.DeleteRangeAsync(new DeleteRangeRequest { Key = StoreClient.First, RangeEnd = StoreClient.End });
        await client.CompactAsync();
        await Eventually.HoldsAsync(() => TryPutAsync(client, first: 0, count: 1));
        await client.CompactAsync();
    }

    private async Task PlantFileAsync(SmallMember member)
    {
        string[] fill = [.. member.Server.Launcher, "dd", "if=/dev/zero", $"of={_file}", "bs=1M", $"count={PlantedMebibytes}"];
        (await Command.RunAsync(fill[0], fill[1..])).Succeeded();
        await Eventually.HoldsAsync(async () => await ReadUncountedAsync(member) > (PlantedMebibytes << 20) / 3);
    }

    private async Task<double> ReadUncountedAsync(SmallMember member)
    {
        const string Name = "kvactors_uncounted_memory_bytes ";
        var metrics = await _http.GetStringAsync(new Uri($"http://127.0.0.1:{member.MetricsPort}/metrics"));
        var line = metrics.Split('\n').Single(static line => line.StartsWith(Name, StringComparison.Ordinal));
        return double.Parse(line.AsSpan(Name.Length), CultureInfo.InvariantCulture);
    }
}
