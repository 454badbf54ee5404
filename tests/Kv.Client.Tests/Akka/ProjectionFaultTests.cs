using System.Globalization;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Kv.Actors.Events;
using Kv.Client.Akka;
using Kv.Client.Testing;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Client.Tests.Akka;

public sealed class ProjectionFaultTests
{
    private static readonly EventStoreLimits _smallBatches = new(Bytes: 1024, Operations: 128);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Each_event_takes_effect_once_and_in_order_although_commits_are_lost_late_or_unanswered(int seed)
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        var store = new UnreliableStore(new ClientEventStore(kv, _smallBatches), new Random(seed));
        await using var first = await StartAsync();
        await using var second = await StartAsync();
        var projection = KvProjection.Get(first.System, "trail");
        var writer = first.System.ActorOf<Writer>();
        var random = new Random(seed);
        for (var number = 1; number <= 60; number++)
        {
            await writer.Ask<long>("next", Eventually.Limit);
            await (random.Next(20) switch
            {
                0 => projection.ResetAsync(),
                1 => kv.DeleteAsync("akka/projections/trail/owner"),
                < 6 => projection.WaitUntilCurrentAsync(Eventually.Limit),
                _ => Task.CompletedTask,
            });
        }

        await projection.WaitUntilCurrentAsync(Eventually.Limit);
        await store.DeliverLateCommitsAsync();
        Assert.Equal(string.Concat(Enumerable.Range(1, 60).Select(static number => $"{number} ")), $"{await projection.GetAsync("trail")}");
        Assert.Equal(["last/60", "trail"], await projection.ListAsync().Select(static pair => pair.Key.ToString()).ToListAsync());
        Assert.True(store.Faults > 0);

        Task<PersistentApplication> StartAsync() => PersistentApplication.StartAsync(akka => akka
            .WithKvPersistence(server.Url)
            .AddSetup(new ProjectionStoreSetup((_, _) => new ClientProjectionStore(kv, store)))
            .WithKvProjection("trail", tag: null, AppendAsync));
    }

    [Theory]
    [InlineData(1, 600)]
    [InlineData(2, 2_000)]
    [InlineData(3, 1_000_000)]
    public async Task The_read_model_matches_a_dictionary_at_any_cache_size(int seed, int cacheBytes)
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        var store = new RetryingEventStore(new ClientEventStore(kv, _smallBatches), Eventually.Limit);
        var model = Open();
        var expected = new Dictionary<KvBytes, KvBytes?>();
        var random = new Random(seed);
        for (var step = 0; step < 500; step++)
        {
            KvBytes key = $"{random.Next(20)}";
            var choice = random.Next(30);
            if (choice < 3)
            {
                var write = new EventStoreWrite();
                model.MoveTo(write);
                await store.CommitPatientlyAsync(write, CancellationToken.None);
                model = choice == 0 ? Open() : model;
            }
            else if (choice < 18)
            {
                expected[key] = choice < 8 ? default(KvBytes?) : step.ToString(CultureInfo.InvariantCulture);
                model.Add(new() { [key] = expected[key] });
            }
            else
            {
                Assert.Equal(expected.GetValueOrDefault(key), await model.GetAsync(key, CancellationToken.None));
            }
        }

        ReadModel Open() => new(store, [.. "model/"u8], cacheBytes);
    }

    [Fact]
    public async Task A_read_of_large_values_returns_only_the_first()
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        var store = new ClientEventStore(kv, _smallBatches);
        var keys = Enumerable.Range(1, 8).Select(static i => (byte[])[(byte)i]).ToList();
        await Task.WhenAll(keys.Select(key => kv.PutAsync(key, new byte[1 << 20])));

        var page = await store.ReadAsync(new EventStoreQuery([1], [9]) { Limit = 1000 }, CancellationToken.None);
        Assert.True(page is { HasMore: true, Entries.Count: >= 1 and < 4 });
        Assert.InRange((await store.GetFirstAsync(keys, CancellationToken.None)).Length, 1, 3);
    }

    [Fact]
    public void A_hanging_handler_is_reported_and_a_failure_ends_when_the_projection_is_idle()
    {
        var clock = new FakeTimeProvider();
        var progress = new ProjectionProgress("sales", clock);
        progress.Handling(new StoredEvent("anna", 2, 77, new EventRecord("", 0, 0, "", "", [], default)));
        Assert.Null(progress.Problem);
        clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal("has been at event 2 of anna (offset 77) for more than a minute", progress.Problem);

        progress.Failed(new IOException("two\nlines"));
        progress.Waiting();
        Assert.Equal("fails at event 2 of anna (offset 77): two lines", progress.Problem);
        clock.Advance(TimeSpan.FromSeconds(5));
        Assert.Null(progress.Problem);
    }

    private static async Task AppendAsync(EventEnvelope envelope, KvProjectionContext context)
    {
        context.Put("trail", $"{await context.GetAsync("trail")}{envelope.SequenceNr} ");
        context.Delete($"last/{envelope.SequenceNr - 1}");
        context.Put($"last/{envelope.SequenceNr}", "");
    }

    private sealed class Writer : ReceivePersistentActor
    {
        public Writer() => Command<string>(text => Persist(text, _ => Sender.Tell(LastSequenceNr)));

        public override string PersistenceId => "writer";
    }

    /// <summary>Leaves the outcome of some fenced commits unknown. They are applied at once, later, or never.</summary>
    private sealed class UnreliableStore(IEventStore store, Random random) : IEventStore
    {
        private readonly List<IReadOnlyList<EventStoreWrite>> _late = [];

        public int Faults { get; private set; }

        public object Connection => store.Connection;

        public TimeProvider Clock => store.Clock;

        public EventStoreLimits Limits => store.Limits;

        public async Task<EventStoreCommit> CommitAsync(IReadOnlyList<EventStoreWrite> writes)
        {
            int fate;
            lock (_late)
            {
                fate = writes[0].KeyConditions == 0 ? int.MaxValue : random.Next(8);
                Faults += fate < 2 ? 1 : 0;
                if (fate == 0)
                {
                    _late.Add(writes);
                    throw new EventStoreException(EventStoreFailure.Unknown, "delayed");
                }
            }

            if (fate == 2)
            {
                await DeliverLateCommitsAsync();
            }

            var commit = await store.CommitAsync(writes);
            return fate == 1 ? throw new EventStoreException(EventStoreFailure.Unknown, "unanswered") : commit;
        }

        /// <summary>Sends all delayed commits, also those that were sent before.</summary>
        public Task<EventStoreCommit[]> DeliverLateCommitsAsync()
        {
            lock (_late)
            {
                return Task.WhenAll(_late.ConvertAll(store.CommitAsync));
            }
        }

        public Task<EventStorePage> ReadAsync(EventStoreQuery query, CancellationToken cancel) => store.ReadAsync(query, cancel);

        public Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel, bool keysOnly = false) =>
            store.GetAsync(keys, cancel, keysOnly);

        public IAsyncEnumerable<EventStoreChanges> ChangesAsync(byte[] prefix, long from, CancellationToken cancel) => store.ChangesAsync(prefix, from, cancel);

        public Task<bool> IsSkippedAsync(byte[] key, long revision, CancellationToken cancel) => store.IsSkippedAsync(key, revision, cancel);

        public Task<bool> IsOutOfSpaceAsync(CancellationToken cancel) => store.IsOutOfSpaceAsync(cancel);

        public TaskCompletionSource<T> Promise<T>() => store.Promise<T>();

        public Task PauseAsync(TimeSpan span, CancellationToken cancel) => store.PauseAsync(span, cancel);
    }
}
