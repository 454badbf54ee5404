using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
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
        using var channel = GrpcChannel.ForAddress(server.Url);
        var kv = new KV.KVClient(channel);
        await WriteRoundAsync(kv, round: 0);
        using var first = await WatchAsync(channel);
        using var second = await WatchAsync(channel);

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

    private static ByteString KeyOf(int key) => ByteString.CopyFromUtf8($"/registry/leases/kube-node-lease/node-{key}");

    private static ByteString ValueOf(int key, int round) => ByteString.CopyFromUtf8($"{key} {round}".PadRight(ValueBytes, '.'));

    private static async Task<double> ReadAllocatedAsync(KvServer server)
    {
        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri($"{server.Url}/metrics"), Cancel);
        var line = page.Split('\n').Single(static line => line.StartsWith("go_memstats_alloc_bytes_total ", StringComparison.Ordinal));
        return double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }

    private static async Task<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>> WatchAsync(GrpcChannel channel)
    {
        var call = new Watch.WatchClient(channel).Watch(cancellationToken: Cancel);
        var all = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("/"), RangeEnd = ByteString.CopyFromUtf8("0"), PrevKv = true };
        await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = all }, Cancel);
        Assert.True(await call.ResponseStream.MoveNext(Cancel) && call.ResponseStream.Current.Created);
        return call;
    }

    private static async Task ReadRoundAsync(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch, int round)
    {
        for (var key = 0; key < Keys;)
        {
            Assert.True(await watch.ResponseStream.MoveNext(Cancel));
            foreach (var change in watch.ResponseStream.Current.Events)
            {
                Assert.Equal((KeyOf(key), ValueOf(key, round), ValueOf(key, round - 1)), (change.Kv.Key, change.Kv.Value, change.PrevKv.Value));
                key++;
            }
        }
    }

    private async Task WriteRoundAsync(KV.KVClient kv, int round)
    {
        for (var key = 0; key < Keys; key++)
        {
            var request = new TxnRequest
            {
                Compare = { new Compare { Key = KeyOf(key), Target = Compare.Types.CompareTarget.Mod, ModRevision = _revisions[key] } },
                Success = { new RequestOp { RequestPut = new PutRequest { Key = KeyOf(key), Value = ValueOf(key, round) } } },
                Failure = { new RequestOp { RequestRange = new RangeRequest { Key = KeyOf(key) } } },
            };
            var response = await kv.TxnAsync(request, deadline: DateTime.UtcNow.AddMinutes(2), cancellationToken: Cancel);
            Assert.True(response.Succeeded);
            _revisions[key] = response.Header.Revision;
        }
    }
}
