using System.Threading.Channels;
using Akka.Actor;
using Kv.Actors.Tests.Node;
using Kv.Actors.Watch;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Watch;

/// <summary>Tests hub, stream and flow together, with a client that reads when the test says so.</summary>
public sealed class WatchActorTests : PatientTestKit
{
    private const string Thread = """
        one-thread {
          executor = "Kv.Actors.Node.SingleThreadExecutorConfigurator, Kv.Actors"
          throughput = 30
        }
        """;

    private readonly FakeStore _store = new();
    private readonly Lock _gate = new();

    public WatchActorTests()
        : base(Thread + BusyGuardian.Hocon)
    {
    }

    private static WatchSpec Spec(string key, string? end = null, long start = 0) => Harness.Spec(key, end, start);

    [Fact]
    public async Task Events_reach_a_client_that_reads()
    {
        var hub = Hub();
        var client = await Open(hub);
        await client.Stream.CreateAsync(Spec("a")).WaitAsync(Patience);
        Assert.Equal("0 created @1", await client.Next());
        Write(hub, "a=1");
        Assert.Equal("0 @2 2:a=1", await client.Next());
        Write(hub, "b=1");
        Write(hub, "a");
        Assert.Equal("0 @4 4:a", await client.Next());
        await client.Stream.RequestProgressAsync().WaitAsync(Patience);
        Assert.Equal("-1 progress @4", await client.Next());
        await client.Stream.CancelAsync(0).WaitAsync(Patience);
        Assert.Equal("0 canceled @4", await client.Next());
        await client.Stream.RefuseAsync("no").WaitAsync(Patience);
        Assert.Equal("-1 refused @4: no", await client.Next());
        await client.Stream.CloseAsync().WaitAsync(Patience);
    }

    [Fact]
    public async Task A_client_that_does_not_read_costs_a_bounded_queue_and_gets_everything_when_it_does()
    {
        var hub = Hub(new WatchLimits { QueueResponses = 16 });
        var blocked = await Open(hub, isBlocked: true);
        var other = await Open(hub);
        await blocked.Stream.CreateAsync(Spec("a")).WaitAsync(Patience);
        await other.Stream.CreateAsync(Spec("a")).WaitAsync(Patience);
        Assert.Equal("0 created @1", await other.Next());
        for (var i = 2; i <= 2000; i++)
        {
            Write(hub, $"a={i}");
            if (i % 50 == 0)
            {
                await other.Until(i);
            }
        }

        await other.Until(2000);
        Assert.True(blocked.Taken <= 1, "one write was begun and nothing after it");
        blocked.Unblock();
        await blocked.Until(2000);
        Assert.Equal(Enumerable.Range(2, 1999).Select(i => (long)i), blocked.Revisions);
        Assert.Equal(Enumerable.Range(2, 1999).Select(i => (long)i), other.Revisions);
        Write(hub, "a=live");
        await blocked.Until(2001);
    }

    [Fact]
    public async Task A_client_that_sends_requests_and_never_reads_is_made_to_wait()
    {
        var hub = Hub(new WatchLimits { QueueResponses = 4 });
        var client = await Open(hub, isBlocked: true);
        await client.Stream.RefuseAsync("first").WaitAsync(Patience);
        await client.Began.WaitAsync(Patience);                                    // the write that blocks
        var requests = Enumerable.Range(0, 10).Select(i => client.Stream.RefuseAsync($"{i}")).ToList();
        await requests[0].WaitAsync(Patience);
        await Sys.ActorSelection(hub.Path / "*").Ask<ActorIdentity>(new Identify(null), Patience);         // answered behind the ten
        Assert.All(requests.Skip(4), static request => Assert.False(request.IsCompleted));
        client.Unblock();
        await Task.WhenAll(requests).WaitAsync(Patience);
        await client.Stream.CloseAsync().WaitAsync(Patience);
    }

    [Fact]
    public async Task A_failed_write_ends_its_stream_and_no_other()
    {
        var hub = Hub();
        var opened = await WatchHubActor.OpenAsync(hub, _ => throw new IOException("connection reset")).WaitAsync(Patience);
        var other = await Open(hub);
        await other.Stream.CreateAsync(Spec("a")).WaitAsync(Patience);
        await opened.CreateAsync(Spec("a")).WaitAsync(Patience);
        var failure = await Assert.ThrowsAsync<IOException>(() => opened.Ended.WaitAsync(Patience));
        Assert.Equal("connection reset", failure.Message);
        await opened.CreateAsync(Spec("a")).WaitAsync(Patience);                   // accepted and forgotten
        Write(hub, "a=1");
        await other.Until(2);
    }

    [Fact]
    public async Task A_closed_stream_lets_the_write_under_way_end_and_starts_no_other()
    {
        var hub = Hub();
        var client = await Open(hub, isBlocked: true);
        await client.Stream.CreateAsync(Spec("a")).WaitAsync(Patience);
        await client.Began.WaitAsync(Patience);
        var stream = await Sys.ActorSelection(hub.Path / "*").ResolveOne(Patience);
        await WatchAsync(stream);
        Write(hub, "a=1");
        var closing = client.Stream.CloseAsync();

        // Until the stream's actor has stopped, it may still pass the event on.
        await ExpectTerminatedAsync(stream, cancellationToken: TestContext.Current.CancellationToken);
        Assert.False(closing.IsCompleted);
        client.Unblock();
        await closing.WaitAsync(Patience);
        Assert.Equal(1, client.Taken);
    }

    [Fact]
    public async Task History_is_read_at_the_clients_pace_and_joins_what_is_live()
    {
        var hub = Hub(new WatchLimits { CatchUpRevisions = 7, CatchUpScan = 20, QueueBytes = 1024 });
        for (var i = 2; i <= 300; i++)
        {
            Write(hub, $"a={i}", $"b={i}");
        }

        var client = await Open(hub);
        await client.Stream.CreateAsync(Spec("a", start: 1) with { PrevKv = true }).WaitAsync(Patience);
        await client.Until(150);
        for (var i = 301; i <= 400; i++)
        {
            Write(hub, $"a={i}", $"b={i}");
        }

        await client.Until(400);
        Assert.Equal(Enumerable.Range(2, 399).Select(i => (long)i), client.Revisions);
    }

    /// <summary>Akka handles thirty messages of an actor in a row. Regression: all other streams waited for that many turns.</summary>
    [Fact]
    public async Task A_stream_that_reads_history_yields_after_each_turn()
    {
        const int Scan = 20;
        for (var i = 0; i < 100 * Scan; i++)
        {
            _store.Write($"b={i}");
        }

        _store.Write("a=1");
        var root = _store.Root;
        var other = Sys.ActorOf(Props.Create(() => new Bystander(root)).WithDispatcher("one-thread"));
        FakeHistory Told()
        {
            other.Tell(root.Looks);
            return root;
        }

        var hub = Sys.ActorOf(WatchHubActor.Props(new WatchLimits { CatchUpScan = Scan }, Told, dispatcher: "one-thread"));
        var client = await Open(hub);
        await client.Stream.CreateAsync(Spec("a", start: 2)).WaitAsync(Patience);
        await client.Until(root.CurrentRevision);
        Assert.InRange(await other.Ask<int>("most", Patience), 1, Scan * 10);      // each change is looked at a few times
    }

    [Fact]
    public async Task A_watch_that_opens_before_the_supervisor_of_flows_has_started_is_served_on_the_watches_thread()
    {
        // Akka waits for that supervisor, so the supervisor must not need the waiting thread.
        var dispatcher = Sys.Dispatchers.Lookup("one-thread");
        var found = new TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously);
        var writer = new TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var busy = await BusyGuardian.HoldAsync(Sys);
        var hub = ((ExtendedActorSystem)Sys)
            .SystemActorOf(WatchHubActor.Props(new WatchLimits(), Published, dispatcher: "one-thread").WithDispatcher("one-thread"), "hub");
        dispatcher.Schedule(() => found.SetResult(System.Threading.Thread.CurrentThread));
        var stream = await WatchHubActor.OpenAsync(hub, _ => Task.FromResult(writer.TrySetResult(System.Threading.Thread.CurrentThread))).WaitAsync(Patience);
        var thread = await found.Task.WaitAsync(Patience);
        await Eventually.HoldsAsync(() => thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin));
        busy.Dispose();

        await stream.CreateAsync(Spec("a")).WaitAsync(Patience);
        Assert.Same(writer.Task, await Task.WhenAny(writer.Task, stream.Ended).WaitAsync(Patience));
        Assert.Same(thread, await writer.Task);
    }

    [Fact]
    public async Task Many_streams_watch_one_key_and_each_gets_every_event()
    {
        var hub = Hub();
        var clients = new List<Client>();
        for (var i = 0; i < 200; i++)
        {
            clients.Add(await Open(hub));
            await clients[i].Stream.CreateAsync(Spec("a")).WaitAsync(Patience);
        }

        for (var i = 2; i <= 51; i++)
        {
            Write(hub, $"a={i}");
        }

        foreach (var client in clients)
        {
            await client.Until(51);
            Assert.Equal(50, client.Revisions.Count);
            await client.Stream.CloseAsync().WaitAsync(Patience);
        }
    }

    [Fact]
    public async Task Progress_is_reported_while_nothing_happens()
    {
        var client = await Open(Hub(new WatchLimits { ProgressNotifyInterval = TimeSpan.FromMilliseconds(100) }));
        await client.Stream.CreateAsync(Spec("a") with { ProgressNotify = true }).WaitAsync(Patience);
        Assert.Equal("0 created @1", await client.Next());
        Assert.Equal("0 progress @1", await client.Next());
        Assert.Equal("0 progress @1", await client.Next());
    }

    private IActorRef Hub(WatchLimits? limits = null)
    {
        limits = (limits ?? new WatchLimits()).Validate();
        return Sys.ActorOf(WatchHubActor.Props(limits, Published));
    }

    private FakeHistory Published()
    {
        lock (_gate)
        {
            return _store.Root;
        }
    }

    private void Write(IActorRef hub, params string[] operations)
    {
        lock (_gate)
        {
            var changes = _store.Write(operations);
            hub.Tell(new WatchHubCommand.Applied(_store.Root, changes));
        }
    }

    private static async Task<Client> Open(IActorRef hub, bool isBlocked = false)
    {
        var client = new Client(isBlocked);
        client.Stream = await WatchHubActor.OpenAsync(hub, client.WriteAsync).WaitAsync(Patience);
        return client;
    }

    /// <summary>Receives the count of history reads, and records the most further reads before this actor got a turn.</summary>
    private sealed class Bystander : ReceiveActor
    {
        private int _most;

        public Bystander(FakeHistory root)
        {
            Receive<int>(looks => _most = Math.Max(_most, root.Looks - looks));
            Receive<string>(_ => Sender.Tell(_most));
        }
    }

    private sealed class Client(bool isBlocked)
    {
        private readonly Channel<WatchResponse> _read = Channel.CreateUnbounded<WatchResponse>();
        private readonly TaskCompletionSource _began = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _unblocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _taken;

        public WatchStream Stream { get; set; } = null!;

        public List<long> Revisions { get; } = [];

        public int Taken => Volatile.Read(ref _taken);

        public Task Began => _began.Task;

        public void Unblock() => _unblocked.SetResult();

        public async Task WriteAsync(WatchResponseBatch batch)
        {
            Interlocked.Increment(ref _taken);
            _began.TrySetResult();
            if (isBlocked)
            {
                await _unblocked.Task;
            }

            foreach (var response in batch.Responses)
            {
                Assert.True(_read.Writer.TryWrite(response));
            }
        }

        public async Task<string> Next() => (await Read()).Text();

        public async Task Until(long revision)
        {
            while (Revisions.Count == 0 || Revisions[^1] < revision)
            {
                Revisions.AddRange((await Read()).Events().Select(e => e.Batch.Revision));
            }
        }

        private Task<WatchResponse> Read() => _read.Reader.ReadAsync().AsTask().WaitAsync(Patience);
    }
}
