using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>
/// The guarantees of the journal, the snapshot store and the queries, for persistent actors on two nodes. These tests run for both members and
/// clients.
/// </summary>
public abstract class PersistenceSpec
{
    internal static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Returns two actor systems that share a store without events.</summary>
    protected abstract Task<(ActorSystem One, ActorSystem Other)> StartAsync();

    [Fact]
    public async Task An_actor_finds_its_events_on_another_node()
    {
        var (one, other) = await StartAsync();
        var cart = Start(one, "cart/1");
        Assert.Equal("apple", await cart.Ask<string>(new Add("apple"), Patience));
        Assert.Equal("pear,plum", await cart.Ask<string>(new Add("pear", "plum"), Patience));
        await cart.GracefulStop(Patience);
        Assert.Equal("3: apple pear plum", await ContentOf(Start(other, "cart/1")));
        Assert.Equal("0: ", await ContentOf(Start(other, "cart")));
    }

    /// <summary>As after a network partition: the old actor is still alive and unaware of the new one.</summary>
    [Fact]
    public async Task A_displaced_writer_can_change_nothing()
    {
        var (one, other) = await StartAsync();
        foreach (var elsewhere in new[] { other, one })                            // even in the same process
        {
            var id = $"cart-{elsewhere.GetHashCode()}";
            var (old, failures) = (Start(one, id), new TaskCompletionSource<string>());
            Assert.Equal("apple", await old.Ask<string>(new Add("apple"), Patience));
            Assert.IsType<SaveSnapshotSuccess>(await old.Ask<object>(new Save("saved"), Patience));
            var replacement = Start(elsewhere, id);
            Assert.Equal("plum", await replacement.Ask<string>(new Add("plum"), Patience));
            const string Reason = "another actor with the same persistence id has stored events in the meantime. The current writer is ";
            foreach (var size in new[] { 10, 600_000 })
            {
                Assert.StartsWith(
                    $"Snapshot 1 of {id} was not saved: {Reason}",
                    Assert.IsType<SaveSnapshotFailure>(await old.Ask<object>(new Save(new string('x', size)), Patience)).Cause.Message,
                        StringComparison.Ordinal);
            }

            Assert.Contains(
                Reason, Assert.IsType<DeleteSnapshotsFailure>(await old.Ask<object>(new Forget(), Patience)).Cause.Message, StringComparison.Ordinal);
            Assert.Contains(
                Reason, Assert.IsType<DeleteMessagesFailure>(await old.Ask<object>(new Delete(1), Patience)).Cause.Message, StringComparison.Ordinal);
            old.Tell(new Watch(failures));
            old.Tell(new Add("pear"));
            Assert.StartsWith($"Event 2 of {id} was not stored: {Reason}", await failures.Task.WaitAsync(Patience), StringComparison.Ordinal);
            Assert.Equal("2: saved plum", await ContentOf(Start(other, id)));
            Assert.Equal(2, (await All(Queries<ICurrentEventsByPersistenceIdQuery>(other).CurrentEventsByPersistenceId(id, 0, 9), other)).Count);
        }
    }

    [Fact]
    public async Task Reading_a_history_does_not_displace_its_writer()
    {
        var (one, other) = await StartAsync();
        var (cart, failures) = (Start(one, "cart"), new TaskCompletionSource<string>());
        await cart.Ask<string>(new Add("a", "b"), Patience);
        var reader = Start(other, "cart");
        Assert.Equal("2: a b", await ContentOf(reader));
        foreach (var elsewhere in new[] { other, one })
        {
            Assert.EndsWith(": a", await ContentOf(elsewhere.ActorOf(Props.Create(() => new Cart("cart", "", "", 1)))), StringComparison.Ordinal);
            Assert.Contains(": a b", await ContentOf(Start(elsewhere, "cart")), StringComparison.Ordinal);
            Assert.Equal("c", await cart.Ask<string>(new Add("c"), Patience));
        }

        reader.Tell(new Watch(failures));
        reader.Tell(new Add("outdated"));
        Assert.StartsWith("Event 3 of cart was not stored: another actor", await failures.Task.WaitAsync(Patience), StringComparison.Ordinal);
        await cart.Ask<string>(new Add("d"), Patience);
        Assert.Equal("5: a b c c d", await ContentOf(Start(other, "cart")));
    }

    [Fact]
    public async Task Queries_find_all_events_and_the_last_events()
    {
        var (one, other) = await StartAsync();
        var (a, b) = (Start(one, "a"), Start(one, "@b/1"));
        await a.Ask<string>(new Add("#apple", "stone"), Patience);
        await b.Ask<string>(new Add("#pear"), Patience);
        await a.Ask<string>(new Add("#plum"), Patience);
        string[] all = ["a 1 #apple", "a 2 stone", "@b/1 1 #pear", "a 3 #plum", "@b/1 2 #fig"];
        var (current, tagged) = (Queries<ICurrentAllEventsQuery>(other), Queries<ICurrentEventsByTagQuery>(other));
        var stored = await All(current.CurrentAllEvents(Offset.NoOffset()), other);
        Assert.Equal(all[..4], stored.Select(Text));
        Assert.Equal(all[2..4], (await All(current.CurrentAllEvents(Offset.FromEnd(2)), other)).Select(Text));
        Assert.Equal(all[2..4], (await All(tagged.CurrentEventsByTag("fruit", Offset.FromEnd(2)), other)).Select(Text));
        Assert.Equal(3, (await All(tagged.CurrentEventsByTag("fruit", Offset.FromEnd(9)), other)).Count);

        var live = new[] { Queries<IAllEventsQuery>(one).AllEvents(Offset.FromEnd(1)), Queries<IEventsByTagQuery>(one).EventsByTag("fruit", Offset.FromEnd(1)) }
            .Select(source => Follow(source, one.Materializer()).Reader).ToList();
        Assert.All(await Task.WhenAll(live.Select(static seen => seen.ReadAsync().AsTask())).WaitAsync(Patience), last => Assert.Equal(all[3], Text(last)));
        await b.Ask<string>(new Add("#fig"), Patience);
        Assert.All(await Task.WhenAll(live.Select(static seen => seen.ReadAsync().AsTask())).WaitAsync(Patience), last => Assert.Equal(all[4], Text(last)));

        await a.Ask<object>(new Delete(1), Patience);
        Assert.Equal(all[1..], (await All(Queries<IAllEventsQuery>(other).AllEvents(stored[0].Offset).Take(4), other)).Select(Text));
        Assert.Equal(all[1..], (await All(current.CurrentAllEvents(Offset.NoOffset()), other)).Select(Text));
        Assert.Throws<ArgumentException>(() => current.CurrentAllEvents(Offset.TimeBasedUuid(Guid.Empty)));
    }

    [Fact]
    public async Task A_tool_can_write_events_of_several_actors_with_their_timestamps()
    {
        var (one, other) = await StartAsync();
        IPersistentEnvelope[] writes = [Write("a", 7), Write("b", 8), Write("a", 9)];
        await Akka.Persistence.Persistence.Instance.Apply(one).JournalFor("")
            .Ask<WriteMessagesSuccessful>(asker => new WriteMessages(writes, asker, 1), Patience, CancellationToken.None);
        var found = await All(Queries<ICurrentAllEventsQuery>(other).CurrentAllEvents(Offset.NoOffset()), other);
        Assert.Equal(["a 7 7000", "a 9 9000", "b 8 8000"], found.Select(static one => $"{one.PersistenceId} {one.SequenceNr} {one.Timestamp}").Order());

        static AtomicWrite Write(string id, long number) => new(new Persistent("item", number, id, timestamp: 1000 * number));
    }

    [Fact]
    public async Task The_plug_ins_are_healthy_while_the_store_answers()
    {
        var plugins = Akka.Persistence.Persistence.Instance.Apply((await StartAsync()).One);
        Assert.Equal(PersistenceHealthStatus.Healthy, (await plugins.CheckJournalHealthAsync("", TestContext.Current.CancellationToken)).Status);
        Assert.Equal(PersistenceHealthStatus.Healthy, (await plugins.CheckSnapshotStoreHealthAsync("", TestContext.Current.CancellationToken)).Status);
    }

    [Fact]
    public async Task Many_events_are_stored_in_order_whether_at_once_or_one_by_one()
    {
        var (one, other) = await StartAsync();
        string[] many = [.. Enumerable.Range(0, 600).Select(static i => $"{i}")];
        Assert.Equal(string.Join(',', many), await Start(one, "at-once").Ask<string>(new Add(many), Patience));
        await Task.WhenAll(Enumerable.Range(0, 20).Select(async i =>
        {
            var cart = Start(one, $"cart-{i}");
            await Task.WhenAll(many[..50].Select(item => cart.Ask<string>(new Add(item), Patience)));
        }));
        Assert.Equal($"600: {string.Join(' ', many)}", await ContentOf(Start(other, "at-once")));
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal($"50: {string.Join(' ', many[..50])}", await ContentOf(Start(other, $"cart-{i}")));
        }
    }

    [Fact]
    public async Task Deleted_events_are_gone_and_their_numbers_are_not_used_again()
    {
        var (one, other) = await StartAsync();
        var cart = Start(one, "cart");
        await cart.Ask<string>(new Add("a", "b", "c"), Patience);
        Assert.IsType<DeleteMessagesSuccess>(await cart.Ask<object>(new Delete(2), Patience));
        Assert.Equal("3: c", await ContentOf(Start(other, "cart")));
        Assert.IsType<DeleteMessagesSuccess>(await Start(one, "cart").Ask<object>(new Delete(long.MaxValue), Patience));
        var empty = Start(other, "cart");
        Assert.Equal("3: ", await ContentOf(empty));
        await empty.Ask<string>(new Add("d"), Patience);
        Assert.Equal("4: d", await ContentOf(Start(one, "cart")));
    }

    [Fact]
    public async Task An_event_that_cannot_be_stored_is_rejected_and_the_actor_continues()
    {
        var (one, other) = await StartAsync();
        var cart = Start(one, "cart");
        Assert.StartsWith("rejected 1: ", await cart.Ask<string>(new AddAny(new Unserializable()), Patience), StringComparison.Ordinal);
        Assert.Matches("^rejected 2: .* 20[0-9]{5} bytes.* 1572864 .*max-request-bytes", await cart.Ask<string>(new Add(new string('x', 2_000_000)), Patience));
        Assert.Matches(
            "^rejected 3: An atomic write of cart has 5000 events, but the limit is 4000",
            await cart.Ask<string>(new Add([.. Enumerable.Repeat("x", 5000)]), Patience));
        Assert.Equal("apple", await cart.Ask<string>(new Add("apple"), Patience));
        Assert.Equal("5003: apple", await ContentOf(Start(other, "cart")));
    }

    /// <summary>JSON can write the type that C# generates for a collection expression, but cannot read it.</summary>
    [Fact]
    public async Task An_event_that_could_not_be_read_again_is_rejected()
    {
        var (one, other) = await StartAsync();
        var cart = Start(one, "cart");
        Assert.StartsWith("rejected 1: ", await cart.Ask<string>(new AddAny(new Listed(["a", "b"])), Patience), StringComparison.Ordinal);
        await cart.Ask<string>(new Add("apple"), Patience);
        Assert.Equal("2: apple", await ContentOf(Start(other, "cart")));
    }

    private sealed record Listed(IReadOnlyList<string> Items);

    [Fact]
    public async Task A_snapshot_of_any_size_replaces_the_events_before_it()
    {
        var (one, other) = await StartAsync();
        foreach (var size in new[] { 10, 1_700_000 })
        {
            var (id, item) = ($"cart-{size}", new string('x', size));
            var cart = Start(one, id);
            await cart.Ask<string>(new Add("first"), Patience);
            Assert.IsType<SaveSnapshotSuccess>(await cart.Ask<object>(new Save("an older one"), Patience));
            Assert.IsType<SaveSnapshotSuccess>(await cart.Ask<object>(new Save(item), Patience));
            await cart.Ask<string>(new Add("second"), Patience);
            Assert.Equal($"2: {item} second", await ContentOf(Start(other, id)));
            cart = Start(one, id);
            Assert.IsType<DeleteSnapshotsSuccess>(await cart.Ask<object>(new Forget(), Patience));
            Assert.Equal("2: first second", await ContentOf(Start(other, id)));
        }
    }

    [Fact]
    public async Task Queries_find_existing_and_future_events()
    {
        var (one, other) = await StartAsync();
        var queries = PersistenceQuery.Get(other).ReadJournalFor<IReadJournal>("akka.persistence.query.journal.kv");
        var materializer = other.Materializer();
        var live = Follow(((IEventsByTagQuery)queries).EventsByTag("fruit", Offset.NoOffset()), materializer);
        var ids = Follow(((IPersistenceIdsQuery)queries).PersistenceIds(), materializer);
        var (a, b) = (Start(one, "a"), Start(one, "b/1"));
        await a.Ask<string>(new Add("#apple"), Patience);
        await b.Ask<string>(new Add("#pear", "stone"), Patience);
        await a.Ask<string>(new Add("stone", "#plum"), Patience);
        string[] all = ["a 1 #apple", "b/1 1 #pear", "a 3 #plum"];
        var found = new List<EventEnvelope>();
        while (found.Count < all.Length)
        {
            found.Add((await live.Reader.ReadAsync().AsTask().WaitAsync(Patience))!);
        }

        Assert.Equal(all, found.Select(Text));
        Assert.All(found, static one => Assert.Equal(["fruit"], one.Tags));
        Assert.Equal(["a", "b/1"], [await ids.Reader.ReadAsync().AsTask().WaitAsync(Patience), await ids.Reader.ReadAsync().AsTask().WaitAsync(Patience)]);

        // A query from an event's offset returns all later events, including those of the same transaction.
        var again = await ((ICurrentEventsByTagQuery)queries).CurrentEventsByTag("fruit", found[0].Offset)
            .RunWith(Sink.Seq<EventEnvelope>(), materializer).WaitAsync(Patience);
        Assert.Equal(all[1..], again.Select(Text));
        var byId = await ((ICurrentEventsByPersistenceIdQuery)queries).CurrentEventsByPersistenceId("a", 2, long.MaxValue)
            .RunWith(Sink.Seq<EventEnvelope>(), materializer).WaitAsync(Patience);
        Assert.Equal(["a 2 stone", "a 3 #plum"], byId.Select(Text));
        Assert.Equal(
            ["a", "b/1"], await ((ICurrentPersistenceIdsQuery)queries).CurrentPersistenceIds().RunWith(Sink.Seq<string>(), materializer).WaitAsync(Patience));
        var untilThree = ((IEventsByPersistenceIdQuery)queries).EventsByPersistenceId("b/1", 0, 3).RunWith(Sink.Seq<EventEnvelope>(), materializer);
        await b.Ask<string>(new Add("last"), Patience);
        Assert.Equal(["b/1 1 #pear", "b/1 2 stone", "b/1 3 last"], (await untilThree.WaitAsync(Patience)).Select(Text));
        Assert.Equal(
            2, (await ((IEventsByPersistenceIdQuery)queries).EventsByPersistenceId("b/1", 2, 3)
                .RunWith(Sink.Seq<EventEnvelope>(), materializer).WaitAsync(Patience)).Count);

        await a.Ask<object>(new Delete(1), Patience);
        Assert.Equal(
            all[1..],
            (await ((ICurrentEventsByTagQuery)queries).CurrentEventsByTag("fruit", Offset.NoOffset())
                .RunWith(Sink.Seq<EventEnvelope>(), materializer).WaitAsync(Patience)).Select(Text));
        Assert.Throws<ArgumentException>(() => ((IEventsByTagQuery)queries).EventsByTag("fruit", Offset.TimeBasedUuid(Guid.Empty)));
    }

    internal static IActorRef Start(ActorSystem system, string id) => system.ActorOf(Props.Create(() => new Cart(id, "", "", long.MaxValue)));

    internal static IActorRef Start(ActorSystem system, string id, string journal, string snapshots) =>
        system.ActorOf(Props.Create(() => new Cart(id, journal, snapshots, long.MaxValue)));

    internal static Task<string> ContentOf(IActorRef cart) => cart.Ask<string>(new Tell(), Patience);

    private static T Queries<T>(ActorSystem system)
        where T : IReadJournal => PersistenceQuery.Get(system).ReadJournalFor<T>("akka.persistence.query.journal.kv");

    internal static Task<System.Collections.Immutable.IImmutableList<EventEnvelope>> All(Source<EventEnvelope, Akka.NotUsed> source, ActorSystem system) =>
        source.RunWith(Sink.Seq<EventEnvelope>(), system.Materializer()).WaitAsync(Patience);

    private static string Text(EventEnvelope one) => $"{one.PersistenceId} {one.SequenceNr} {one.Event}";

    internal static System.Threading.Channels.Channel<T> Follow<T>(Source<T, Akka.NotUsed> source, ActorMaterializer materializer)
    {
        var seen = System.Threading.Channels.Channel.CreateUnbounded<T>();
        _ = source.RunForeach(one => seen.Writer.TryWrite(one), materializer)
            .ContinueWith(ended => seen.Writer.TryComplete(ended.Exception), TaskScheduler.Default);
        return seen;
    }

    /// <summary>Adds items, all or none; the answer comes when all are stored. Those that begin with # get the tag fruit.</summary>
    internal sealed record Add(params string[] Items);

    /// <summary>Asks for the sequence number and the items.</summary>
    internal sealed record Tell;

    private sealed record AddAny(object Item);

    internal sealed record Delete(long To);

    internal sealed record Save(string Snapshot);

    private sealed record Forget;

    private sealed record Watch(TaskCompletionSource<string> Failure);

    private sealed class Unserializable
    {
        public string Text => throw new NotSupportedException("it cannot be serialized");
    }

    private sealed class Cart : ReceivePersistentActor
    {
        private readonly List<string> _items = [];
        private IActorRef _asker = ActorRefs.Nobody;
        private TaskCompletionSource<string>? _failure;

        public Cart(string id, string journal, string snapshots, long upTo)
        {
            (PersistenceId, JournalPluginId, SnapshotPluginId, Recovery) = (id, journal, snapshots, new Recovery(SnapshotSelectionCriteria.Latest, upTo));
            Recover<string>(_items.Add);
            Recover<SnapshotOffer>(offer => _items.Add((string)offer.Snapshot));
            Command<Add>(add =>
            {
                var (asker, stored) = (_asker = Sender, 0);
                PersistAll(add.Items.Select(static item => item.StartsWith('#') ? new Akka.Persistence.Journal.Tagged(item, ["fruit"]) : (object)item), item =>
                {
                    _items.Add(item as string ?? (string)((Akka.Persistence.Journal.Tagged)item).Payload);
                    if (++stored == add.Items.Length)
                    {
                        asker.Tell(string.Join(',', add.Items));
                    }
                });
            });
            Command<AddAny>(add =>
            {
                _asker = Sender;
                Persist(add.Item, static _ => { });
            });
            Command<Tell>(_ => Sender.Tell($"{LastSequenceNr}: {string.Join(' ', _items)}"));
            Command<Delete>(delete =>
            {
                _asker = Sender;
                DeleteMessages(delete.To == long.MaxValue ? LastSequenceNr : delete.To);
            });
            Command<Save>(save =>
            {
                _asker = Sender;
                SaveSnapshot(save.Snapshot);
            });
            Command<Forget>(_ =>
            {
                _asker = Sender;
                DeleteSnapshots(new SnapshotSelectionCriteria(LastSequenceNr));
            });
            Command<Watch>(watch => _failure = watch.Failure);
            CommandAny(answer => _asker.Tell(answer));
        }

        public override string PersistenceId { get; }

        public override Recovery Recovery { get; }

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => _asker.Tell($"rejected {sequenceNr}: {cause.Message}");

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _failure?.TrySetResult(cause.Message);
    }
}
