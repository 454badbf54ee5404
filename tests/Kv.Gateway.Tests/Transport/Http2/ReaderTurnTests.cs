using System.IO.Pipelines;
using Kv.Gateway.Http2;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Tests.Services;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Tests the order in which connections are read on a busy member with one processor. The test runs each work item.</summary>
public sealed class ReaderTurnTests : IHttp2Application, IAsyncDisposable
{
    private const byte Headers = 1, Settings = 4, EndStream = 1, EndHeaders = 4;
    private const string Renewals = "/etcdserverpb.Lease/LeaseKeepAlive";

    private readonly FakeTimeProvider _clock = new();
    private readonly BusyPool _pool = new();
    private readonly List<Client> _clients = [];
    private readonly List<(string Client, TimeSpan Age)> _begun = [];
    private readonly Http2ConnectionLimits _limits;
    private readonly Http2Dispatcher _dispatcher;

    public ReaderTurnTests()
    {
        var memory = new FakeResponseMemory(static () => long.MaxValue);
        _limits = new Http2ConnectionLimits(uint.MaxValue, TimeSpan.Zero, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, memory)
        {
            BusyReaders = _pool.CreateQueue(),
            UrgentReaders = _pool.CreateQueue(),
        };
        var server = ServiceHost.ServerOf(static binder => Api.Lease.BindService(binder, new NoLeases()));
        _dispatcher = new Http2Dispatcher(server, NullLogger.Instance) { Pipeline = static _ => Task.CompletedTask };
    }

    private IEnumerable<string> Order => _begun.Select(static request => request.Client);

    public async ValueTask DisposeAsync()
    {
        _pool.IsBusy = false;
        await _pool.RunAsync(int.MaxValue);
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }
    }

    /// <summary>Regression: with 500 loud connections, a quiet client and the liveness probe waited for seconds.</summary>
    [Fact]
    public async Task A_quiet_connection_is_read_at_once_while_busy_ones_take_turns_in_one_work_item()
    {
        await QueueAsync("a", "b", "c");
        var quiet = await ConnectAsync("quiet");

        await quiet.SendAsync(1);
        await quiet.SendAsync(2);
        await quiet.SendAsync(1);

        Assert.Equal(["quiet", "quiet", "quiet", "quiet"], Order);
        Assert.Equal(1, _pool.Count);
        await _pool.RunAsync(2);
        Assert.Equal(["a", "b"], Order.Skip(4));
    }

    [Fact]
    public async Task A_busy_connection_that_renews_leases_waits_for_one_other_connection()
    {
        var renewing = await ConnectAsync("renewing");
        await renewing.SendAsync(3, Renewals);
        await QueueAsync("a", "b", "c");

        await renewing.SendAsync(1);
        await _pool.RunAsync(4);

        Assert.Equal(["a", "renewing", "b", "c"], Order);
    }

    [Fact]
    public async Task A_connection_with_a_long_backlog_lets_the_others_have_their_turns()
    {
        await QueueAsync("a", "b");
        await _clients[0].SendAsync(99);

        await _pool.RunAsync(3);

        Assert.Equal([.. Enumerable.Repeat("a", 64), "b", .. Enumerable.Repeat("a", 36)], Order);
    }

    [Fact]
    public async Task A_connection_stops_waiting_for_turns_when_it_is_quiet_again_or_the_member_is_idle()
    {
        await QueueAsync("a");
        await _pool.RunAsync(1);
        await _clients[0].SendAsync(3);
        Assert.Equal(4, _begun.Count);

        _pool.IsBusy = false;
        await _clients[0].SendAsync(3);

        Assert.Equal(7, _begun.Count);
    }

    [Fact]
    public async Task The_wait_for_a_turn_counts_toward_the_age_of_the_requests_that_it_has_delayed()
    {
        var client = await ConnectAsync("a");
        await client.SendAsync(3);
        _begun.Clear();
        await client.SendAsync(2);
        _clock.Advance(TimeSpan.FromSeconds(2));

        await _pool.RunAsync(1);
        await client.SendAsync(1);

        Assert.InRange(_begun[0].Age, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2));
        Assert.InRange(_begun[1].Age, TimeSpan.Zero, TimeSpan.FromSeconds(1));
        Assert.Equal(TimeSpan.Zero, _begun[2].Age);
    }

    Http2Stream? IHttp2Application.Begin(RequestHead head, Http2Connection connection, int stream)
    {
        _begun.Add((connection.Context.ConnectionId, connection.InputAge));
        return _dispatcher.Begin(head, connection, stream);
    }

    void IHttp2Application.Failed(Exception failure) => throw failure;

    /// <summary>Makes busy connections, each of which waits for its turn with one request.</summary>
    private async Task QueueAsync(params string[] names)
    {
        foreach (var name in names)
        {
            var client = await ConnectAsync(name);
            await client.SendAsync(3);
            await client.SendAsync(1);
        }

        _begun.Clear();
    }

    private async Task<Client> ConnectAsync(string name)
    {
        var client = new Client(name, connection => new Http2Connection(connection, this, _limits, _clock).RunAsync());
        _clients.Add(client);
        await client.WriteAsync([.. Http2Connection.Preface, .. Frame(Settings, 0, 0, [])]);
        return client;
    }

    private sealed class NoLeases : Api.Lease.LeaseBase;

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class BusyPool
    {
        private readonly Queue<IThreadPoolWorkItem> _items = new();

        public bool IsBusy { get; set; } = true;

        public int Count => _items.Count;

        public ReaderQueue CreateQueue() => new(processors: 1, () => IsBusy, _items.Enqueue);

        /// <summary>Runs them outside the test's synchronization context, in which a reader would not continue inline.</summary>
        public Task RunAsync(int items) => Task.Run(() =>
        {
            for (var run = 0; run < items && _items.TryDequeue(out var item); run++)
            {
                item.Execute();
            }
        });
    }

    /// <summary>A connection whose reader runs inside each write, as it does inside a socket's loop.</summary>
    private sealed class Client : IAsyncDisposable
    {
        private readonly Pipe _input = new(new PipeOptions(readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));
        private readonly DefaultConnectionContext _connection;
        private readonly Task _running;
        private int _stream = 1;

        public Client(string name, Func<ConnectionContext, Task> serve)
        {
            _connection = new DefaultConnectionContext(name) { Transport = new Duplex(_input.Reader, PipeWriter.Create(Stream.Null)) };
            _running = serve(_connection);
        }

        public Task WriteAsync(byte[] bytes) => Task.Run(async () => { await _input.Writer.WriteAsync(bytes); });

        public Task SendAsync(int calls, string method = "/unknown/Method")
        {
            byte[] head = [0x83, 0x86, .. Field(":path", method), .. Field("content-type", "application/grpc")];
            var frames = new List<byte>();
            for (var call = 0; call < calls; call++, _stream += 2)
            {
                frames.AddRange(Frame(Headers, EndHeaders | EndStream, _stream, head));
            }

            return WriteAsync([.. frames]);
        }

        public async ValueTask DisposeAsync()
        {
            await _input.Writer.CompleteAsync();
            await _running.WaitAsync(ServiceHost.Patience);
            await _connection.DisposeAsync();
        }
    }
}
