using System.Collections.Concurrent;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>Fills a small heap with sorts and large responses. The member must keep running, and every byte that it returns or stores must be right.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class RefusedAllocationTests(ITestOutputHelper output) : IDisposable
{
    private const int SmallKeys = 300_000, KeysPerTxn = 100, Readers = 12, Sorters = 9, Sorts = 8, Puts = 3, ReadBytes = 1_400_000, PutBytes = 400_000;

    private static readonly ByteString _small = ByteString.CopyFromUtf8("small/"), _afterSmall = ByteString.CopyFromUtf8("small0");

    private readonly Certificates _certificates = new();
    private readonly ConcurrentDictionary<string, ByteString> _acknowledged = new();
    private int _reads;
    private int _errors;

    public static TheoryData<int> Seeds => [.. TestSeeds.Of(1, 20)];

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task No_byte_is_wrong_after_a_burst_that_exhausts_the_heap(int seed)
    {
        var (cert, key) = _certificates.Make("member", "127.0.0.1");
        string[] machine = ["env", "DOTNET_GCHeapHardLimit=C000000", "DOTNET_PROCESSOR_COUNT=32"];         // the heap of a container with 256 MiB
        await using var server = await KvServer.StartUnderAsync(machine, $"--cert-file={cert}", $"--key-file={key}");
        await WithClientsAsync(server, 4, FillAsync);
        await WithClientsAsync(server, 1, async (client, _) =>
        {
            for (var reader = 0; reader < Readers; reader++)
            {
                await PutAsync(client, $"large/{reader}", ValueOf(seed, reader, ReadBytes));
            }
        });

        var sorting = WithClientsAsync(server, Sorters, (client, _) => UnlessRefusedAsync(Sorts, _ => SortAsync(client)));
        await WithClientsAsync(server, Readers, async (client, reader) =>
        {
            while (!sorting.IsCompleted && server.IsRunning)
            {
                await UnlessRefusedAsync(1, _ => AssertReadAsync(client, $"large/{reader}"));
            }
        });
        await sorting;
        Assert.True(server.IsRunning, $"The member has stopped. The log ends with:\n{server.LogTail(5)}");

        await WithClientsAsync(server, Readers, (client, writer) =>
            UnlessRefusedAsync(Puts, put => PutAsync(client, $"put/{writer}/{put}", ValueOf(seed, Readers + (writer * Puts) + put, PutBytes))));
        await server.KillAsync();
        await server.LaunchAsync();
        await WithClientsAsync(server, 1, async (client, _) =>
        {
            foreach (var stored in _acknowledged.Keys)
            {
                await AssertReadAsync(client, stored);
            }
        });

        var isShort = server.Log.Contains("OutOfMemory", StringComparison.Ordinal) || server.Log.Contains("Insufficient memory", StringComparison.Ordinal);
        output.WriteLine($"seed {seed}: out of memory {isShort}, {_reads} reads, {_errors} errors, {_acknowledged.Count} values");
        Assert.True(_acknowledged.Count > Readers, $"No put was acknowledged after the burst. The log ends with:\n{server.LogTail(40)}");
    }

    private static ByteString ValueOf(int seed, int number, int bytes)
    {
        var value = new byte[bytes];
        new Random((seed * 1000) + number).NextBytes(value);
        return UnsafeByteOperations.UnsafeWrap(value);
    }

    private static ByteString SmallValue(int number) => ByteString.CopyFromUtf8($"{number * 7919L % SmallKeys:D16}");

    private static async Task FillAsync(KV.KVClient client, int part)
    {
        foreach (var numbers in Enumerable.Range(part * SmallKeys / 4, SmallKeys / 4).Chunk(KeysPerTxn))
        {
            var puts = numbers.Select(static number => new PutRequest { Key = ByteString.CopyFromUtf8($"small/{number}"), Value = SmallValue(number) });
            await client.TxnAsync(new TxnRequest { Success = { puts.Select(static put => new RequestOp { RequestPut = put }) } });
        }
    }

    private static async Task SortAsync(KV.KVClient client)
    {
        var request = new RangeRequest
        {
            Key = _small,
            RangeEnd = _afterSmall,
            Limit = 1,
            SortTarget = RangeRequest.Types.SortTarget.Value,
            SortOrder = RangeRequest.Types.SortOrder.Ascend,
        };
        var least = await client.RangeAsync(request);
        Assert.Equal(SmallValue(0), Assert.Single(least.Kvs).Value);
    }

    private async Task PutAsync(KV.KVClient client, string key, ByteString value)
    {
        await client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = value });
        _acknowledged[key] = value;
    }

    private async Task AssertReadAsync(KV.KVClient client, string key)
    {
        var response = await client.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8(key) });
        Assert.True(response.Kvs is [var read] && read.Value.Span.SequenceEqual(_acknowledged[key].Span), $"{key} has wrong bytes");
        Interlocked.Increment(ref _reads);
    }

    /// <summary>A response that cannot be parsed is wrong too, and is no refusal.</summary>
    private async Task UnlessRefusedAsync(int calls, Func<int, Task> call)
    {
        for (var number = 0; number < calls; number++)
        {
            try
            {
                await call(number);
            }
            catch (RpcException refused) when (refused.Status.DebugException is not InvalidProtocolBufferException)
            {
                Interlocked.Increment(ref _errors);
            }
        }
    }

    /// <summary>Runs clients at once, each on its own connection.</summary>
    private Task WithClientsAsync(KvServer server, int count, Func<KV.KVClient, int, Task> run) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(number => Task.Run(async () =>
        {
            var handler = new SocketsHttpHandler { SslOptions = _certificates.ForClient(null) };
            using var channel = GrpcChannel.ForAddress(server.Url, new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true });
            await run(new KV.KVClient(channel), number);
        })));
}
