using System.Net;
using System.Net.Sockets;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Mvccpb;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>One gRPC connection from a loopback address, which stands for the client's machine.</summary>
internal sealed class StoreClient(KvServer member, string address = "127.0.0.1") : IDisposable
{
    /// <summary>The prefix of all keys, under which Consul's API lists them too.</summary>
    public const string Prefix = "consul/kv/";

    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(member.Url, new GrpcChannelOptions
    {
        MaxReceiveMessageSize = null,
        DisposeHttpClient = true,
        HttpHandler = new SocketsHttpHandler { ConnectCallback = async (_, _) => await ConnectAsync(address, member.Port) },
    });

    private long _writes;

    public static ByteString First { get; } = ByteString.CopyFromUtf8(Prefix);

    public static ByteString End { get; } = ByteString.CopyFromUtf8("consul/kv0");

    public KV.KVClient Keys => new(_channel);

    public Lease.LeaseClient Leases => new(_channel);

    public Watch.WatchClient Watches => new(_channel);

    public Maintenance.MaintenanceClient Maintenance => new(_channel);

    public static async Task<NetworkStream> ConnectAsync(string from, int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Bind(new IPEndPoint(IPAddress.Parse(from), 0));
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return new NetworkStream(socket, ownsSocket: true);
    }

    public static ByteString Key(long number) => ByteString.CopyFromUtf8($"{Prefix}{number:D22}");

    /// <summary>Returns a put of one of <see cref="TestValues"/>.</summary>
    public static PutRequest PutOf(ByteString key, int valueBytes, long write = 0) =>
        new() { Key = key, Value = UnsafeByteOperations.UnsafeWrap(TestValues.Create(key.Span, valueBytes, write)) };

    /// <summary>Checks every byte of the values, and returns their number.</summary>
    public static int CountIntact(IEnumerable<KeyValue> entries)
    {
        var count = 0;
        foreach (var entry in entries)
        {
            TestValues.Check(entry.Key.Span, entry.Value.Span);
            count++;
        }

        return count;
    }

    /// <summary>Adds watchers until they are refused, and returns the reason; empty if all were created.</summary>
    public static async Task<string> AddWatchersAsync(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call, int count)
    {
        foreach (var numbers in Enumerable.Range(0, count).Chunk(1000))
        {
            foreach (var number in numbers)
            {
                await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Key(number) } });
            }

            for (var i = 0; i < numbers.Length; i++)
            {
                Assert.True(await call.ResponseStream.MoveNext());
            }

            if (call.ResponseStream.Current.Canceled)
            {
                break;
            }
        }

        return call.ResponseStream.Current.CancelReason;
    }

    /// <summary>Puts keys in a scattered order, several in each transaction. The values have the number of this call, from 1, as their write.</summary>
    public Task PutAsync(int keys, int valueBytes, int perTxn = 20)
    {
        var write = Interlocked.Increment(ref _writes);
        return Parallel.ForAsync(0, keys / perTxn, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (batch, _) =>
        {
            var numbers = Enumerable.Range(batch * perTxn, perTxn).Select(number => number * 7919L % keys);
            var puts = numbers.Select(number => new RequestOp { RequestPut = PutOf(Key(number), valueBytes, write) });
            await Keys.TxnAsync(new TxnRequest { Success = { puts } }, cancellationToken: CancellationToken.None);
        });
    }

    public async Task<RangeResponse> CountAsync() => await Keys.RangeAsync(new RangeRequest { Key = First, RangeEnd = End, CountOnly = true });

    /// <summary>Reads all keys in pages, checks every byte of their values, and returns their number.</summary>
    public async Task<long> CountIntactAsync(int pageKeys = 5000)
    {
        var request = new RangeRequest { Key = First, RangeEnd = End, Limit = pageKeys };
        var count = 0L;
        while (true)
        {
            var page = await Keys.RangeAsync(request);
            count += CountIntact(page.Kvs);
            if (!page.More)
            {
                return count;
            }

            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
        }
    }

    public async Task CompactAsync()
    {
        var newest = await CountAsync();
        await Keys.CompactAsync(new CompactionRequest { Revision = newest.Header.Revision, Physical = true });
    }

    /// <summary>Opens a stream with a watcher of all keys.</summary>
    public async Task<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>> WatchAsync(bool prevKv = false)
    {
        var call = Watches.Watch();
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = First, RangeEnd = End, PrevKv = prevKv } };

        // A write that races with the stream's refusal fails without the server's status. The read has it.
        await call.RequestStream.WriteAsync(create).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.True(await call.ResponseStream.MoveNext());
        Assert.Equal("", call.ResponseStream.Current.CancelReason);
        return call;
    }

    /// <summary>Checks that this client gets a lease, a watcher, a write and its event.</summary>
    public async Task AssertServedAsync()
    {
        var lease = await Leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 });
        using var watch = await WatchAsync();
        var put = PutOf(Key(0), valueBytes: 16, write: lease.ID);
        put.Lease = lease.ID;
        await Keys.PutAsync(put);
        Assert.True(await watch.ResponseStream.MoveNext());
        var seen = Assert.Single(watch.ResponseStream.Current.Events).Kv;
        Assert.Equal((put.Key, put.Value, put.Lease), (seen.Key, seen.Value, seen.Lease));
    }

    public void Dispose() => _channel.Dispose();
}
