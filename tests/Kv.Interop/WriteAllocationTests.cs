using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Interop.SmallMachines;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Bounds the garbage of Kubernetes' form of write: a transaction that compares a revision, which two watchers get with the previous value.</summary>
[SystemTier(Suite.Operations)]
public sealed class WriteAllocationTests
{
    private const int Keys = 1000, Rounds = 5, ValueBytes = 1000;

    /// <summary>Writes that come one at a time share no batch, so this is more than a loaded member needs.</summary>
    private const int MaxBytesPerWrite = 13_500;

    private readonly long[] _revisions = new long[Keys];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_watched_update_allocates_a_bounded_number_of_bytes()
    {
        await using var server = await KvServer.StartAsync();
        using var client = new StoreClient(server);
        var kv = client.Keys;
        await WriteRoundAsync(kv, round: 0);
        using var first = await client.WatchAsync(prevKv: true);
        using var second = await client.WatchAsync(prevKv: true);

        var bytesPerWrite = new List<double>();
        for (var round = 1; round <= Rounds; round++)
        {
            var before = await ReadAllocatedAsync(server);
            await Task.WhenAll(WriteRoundAsync(kv, round), ReadRoundAsync(first, round), ReadRoundAsync(second, round));
            bytesPerWrite.Add((await ReadAllocatedAsync(server) - before) / Keys);
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"bytes for each write: {string.Join(", ", bytesPerWrite)}");

        // Values are stored in arrays of a megabyte, and the member has background work, so the rounds differ.
        Assert.InRange(bytesPerWrite.Order().ElementAt(Rounds / 2), ValueBytes, MaxBytesPerWrite);
    }

    private static ByteString ValueOf(int key, int round) => ByteString.CopyFromUtf8($"{key} {round}".PadRight(ValueBytes, '.'));

    private static async Task<double> ReadAllocatedAsync(KvServer server)
    {
        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri($"{server.Url}/metrics"), Cancel);
        var line = page.Split('\n').Single(static line => line.StartsWith("go_memstats_alloc_bytes_total ", StringComparison.Ordinal));
        return double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }

    private static async Task ReadRoundAsync(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch, int round)
    {
        for (var key = 0; key < Keys;)
        {
            Assert.True(await watch.ResponseStream.MoveNext(Cancel));
            foreach (var change in watch.ResponseStream.Current.Events)
            {
                Assert.Equal((StoreClient.Key(key), ValueOf(key, round), ValueOf(key, round - 1)), (change.Kv.Key, change.Kv.Value, change.PrevKv.Value));
                key++;
            }
        }
    }

    private async Task WriteRoundAsync(KV.KVClient kv, int round)
    {
        for (var key = 0; key < Keys; key++)
        {
            var name = StoreClient.Key(key);
            var request = new TxnRequest
            {
                Compare = { new Compare { Key = name, Target = Compare.Types.CompareTarget.Mod, ModRevision = _revisions[key] } },
                Success = { new RequestOp { RequestPut = new PutRequest { Key = name, Value = ValueOf(key, round) } } },
                Failure = { new RequestOp { RequestRange = new RangeRequest { Key = name } } },
            };
            var response = await kv.TxnAsync(request, deadline: DateTime.UtcNow.AddMinutes(2), cancellationToken: Cancel);
            Assert.True(response.Succeeded);
            _revisions[key] = response.Header.Revision;
        }
    }
}
