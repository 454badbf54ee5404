using System.Net.Security;
using System.Net.Sockets;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Load.Servers;
using Kv.Testing;

namespace Kv.Load.Capacity.Loads;

/// <summary>A gRPC client with one connection, no retries and no limit on responses.</summary>
/// <remarks>Unlike <see cref="Http2.GrpcConnection"/> it decodes a call's status, which tells why a load ended.</remarks>
internal sealed class LoadClient : IDisposable
{
    private readonly GrpcChannel _channel;
    private int _connects;

    public LoadClient(Target server, TimeSpan deadline)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = server.Access.Tls ?? new SslClientAuthenticationOptions(),
            PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
            InitialHttp2StreamWindowSize = 16 << 20,
            ConnectCallback = (_, cancellation) => ConnectAsync(server, cancellation),
        };
        var options = new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true, MaxReceiveMessageSize = null };
        _channel = GrpcChannel.ForAddress($"{(server.Access.Tls is null ? "http" : "https")}://{server.Client}", options);
        Deadline = deadline;
        Store = new KV.KVClient(_channel);
        Leases = new Lease.LeaseClient(_channel);
        Watches = new Watch.WatchClient(_channel);
    }

    public TimeSpan Deadline { get; }

    public KV.KVClient Store { get; }

    public Lease.LeaseClient Leases { get; }

    public Watch.WatchClient Watches { get; }

    /// <summary>The options of a call that starts now.</summary>
    public CallOptions Options => new(deadline: DateTime.UtcNow + Deadline);

    public bool HasReconnected => Volatile.Read(ref _connects) > 1;

    /// <summary>Reads a key that does not exist.</summary>
    public async Task PingAsync() => await Store.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("ping") }, Options);

    public async Task PutAsync(ByteString key, int valueBytes) => await Store.PutAsync(PutOf(key, valueBytes, write: 0), Options);

    public async Task<long> CountAsync(KeyPrefix prefix)
    {
        var response = await Store.RangeAsync(new RangeRequest { Key = prefix.Start, RangeEnd = prefix.End, CountOnly = true }, Options);
        return response.Count;
    }

    /// <summary>Reads all keys of a prefix, in pages that are small beside a full store, and checks their values.</summary>
    /// <exception cref="InvalidDataException">A value is wrong.</exception>
    public async Task CheckValuesAsync(KeyPrefix prefix, int valueBytes)
    {
        const int PageBytes = 1_000_000;
        var request = new RangeRequest { Key = prefix.Start, RangeEnd = prefix.End, Limit = Math.Max(1, PageBytes / valueBytes) };
        while (true)
        {
            var page = await Store.RangeAsync(request, Options);
            foreach (var entry in page.Kvs)
            {
                TestValues.Check(entry.Key.Span, entry.Value.Span);
            }

            if (!page.More)
            {
                return;
            }

            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
        }
    }

    /// <summary>Puts a value under the key of each number from <paramref name="from"/> up to, but without, <paramref name="to"/>.</summary>
    /// <param name="batch">Puts in one transaction.</param>
    public Task FillAsync(int from, int to, Func<int, ByteString> key, int valueBytes, int batch) =>
        Concurrently.ForAsync(0, (to - from + batch - 1) / batch, atOnce: 8, async index =>
        {
            var first = from + (index * batch);
            var puts = Enumerable.Range(first, Math.Min(batch, to - first))
                .Select(number => new RequestOp { RequestPut = PutOf(key(number), valueBytes, number) });
            await Store.TxnAsync(new TxnRequest { Success = { puts } }, Options);
        });

    public void Dispose() => _channel.Dispose();

    private static PutRequest PutOf(ByteString key, int valueBytes, long write) =>
        new() { Key = key, Value = UnsafeByteOperations.UnsafeWrap(TestValues.Create(key.Span, valueBytes, write)) };

    private async ValueTask<Stream> ConnectAsync(Target server, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _connects);

        // Closing with a reset frees the port at once, for the next row.
        var socket = new Socket(server.Client.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, LingerState = new LingerOption(true, 0) };
        try
        {
            await socket.ConnectAsync(server.Client, cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
