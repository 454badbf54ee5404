using System.Text;
using Kv.Actors.Events;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Tests recoveries and queries on a store that was restored, or that has keys of other clients.</summary>
public sealed class EventQueryFaultTests
{
    private readonly SimEventStore _store = new(1, faults: 0);
    private readonly EventKeys _keys = new("");

    [Theory]
    [InlineData("id", false)]
    [InlineData("tag", false)]
    [InlineData("all", false)]
    [InlineData("id", true)]
    [InlineData("tag", true)]
    [InlineData("all", true)]
    public void A_live_query_fails_if_a_restore_has_removed_a_delivered_event(string kind, bool isReplaced)
    {
        Write(1);
        var restore = _store.Backup();
        var live = Live(kind);
        Assert.Equal(1, Next(live));
        Write(2);
        Assert.Equal(2, Next(live));
        restore(true);
        if (isReplaced)
        {
            Write(2);
        }

        Assert.StartsWith("The query has delivered event 2 of b,", Assert.Throws<InvalidDataException>(() => Next(live)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("id")]
    [InlineData("tag")]
    [InlineData("all")]
    public void A_live_query_continues_after_a_restore_that_has_its_events_and_after_their_deletion(string kind)
    {
        Write(1);
        var live = Live(kind);
        Assert.Equal(1, Next(live));
        _store.Backup()(true);
        Write(2);
        Assert.Equal(2, Next(live));
        Delete(2);
        _store.Backup()(true);
        Write(3);
        Assert.Equal(3, Next(live));
    }

    [Fact]
    public void A_live_query_that_has_delivered_nothing_fails_if_a_restore_removes_the_event_before_its_start()
    {
        var restore = _store.Backup();
        Write(1);
        var start = new QueryStart(_keys.TagOf("t"), EventPosition.StartOf(_store.Revision));
        var live = RestoreCheck.FollowAsync(_store, _keys, start, Query, CancellationToken.None).GetAsyncEnumerator(CancellationToken.None);
        var next = _store.Run(() => Task.FromResult(BeginToWait()));
        restore(true);
        Write(1);

        Assert.StartsWith("The query starts after", Assert.Throws<InvalidDataException>(() => _store.Run(() => next)).Message, StringComparison.Ordinal);

        Task<bool> BeginToWait()
        {
            var waiting = live.MoveNextAsync().AsTask();
            for (var step = 0; step < 100; step++)
            {
                _store.Step();
            }

            return waiting;
        }

        IAsyncEnumerable<StoredEvent> Query(RetryingEventStore store) =>
            new EventReader(store, _keys).ByTagAsync("t", start.After, isLive: true, CancellationToken.None);
    }

    [Theory]
    [InlineData("junk")]
    [InlineData("!")]
    [InlineData("")]
    public void Keys_without_a_number_are_ignored(string name)
    {
        Write(1);
        var live = new[] { Live("id"), Live("tag"), Live("all") };
        Assert.All(live, query => Assert.Equal(1, Next(query)));
        Array.ForEach(["akka/events/b/", "akka/event-tags/t/", "akka/persistence-ids/", "akka/persistence-ids/b/"], prefix => Put(prefix + name));
        Write(2);
        Assert.All(live, query => Assert.Equal(2, Next(query)));
        var reader = new EventReader(new RetryingEventStore(_store, TimeSpan.MaxValue), _keys);
        Assert.Equal(2, All(reader.ByTagAsync("t", 1 << 16, isLive: false, CancellationToken.None)).Count);
        Assert.Equal(2, All(reader.LastByTagAsync("t", 5, isLive: false, CancellationToken.None)).Count);
        Delete(2);
        Write(3);
        Put("akka/persistence-ids/b");                         // an id that has events is never left out
        Assert.Equal(["b"], All(reader.IdsAsync(isLive: false, CancellationToken.None)));
    }

    [Theory]
    [InlineData("id", "akka/events/b/2")]
    [InlineData("id", "akka/events/b/0000000000000001/0000000000000002")]
    [InlineData("tag", "akka/event-tags/t/7")]
    [InlineData("tag", "akka/event-tags/t/0000000000000000/b/0000000000000001")]
    [InlineData("tag", "akka/event-tags/t/0000000000000002/b/0000000000000007")]
    [InlineData("all", "akka/events/%order")]
    public void An_error_names_the_whole_key_and_its_deletion_repairs_the_query(string kind, string key)
    {
        Write(1);
        Assert.Equal(1, Next(Live(kind)));
        Put(key);
        var live = Live(kind);
        var message = Assert.Throws<InvalidDataException>(() => Next(live) + Next(live)).Message;
        Assert.StartsWith($"The key {key} is not", message, StringComparison.Ordinal);
        Assert.Contains("Delete it", message, StringComparison.Ordinal);
        _store.Apply([new EventStoreWrite { Deletes = { (Encoding.UTF8.GetBytes(key), null) } }]);
        Write(2);
        live = Live(kind);
        Assert.Equal((1, 2), (Next(live), Next(live)));
    }

    private IAsyncEnumerator<StoredEvent> Live(string kind) => RestoreCheck.FollowAsync(
        _store, _keys, start: null, store => kind switch
        {
            "id" => new EventReader(store, _keys).ByIdAsync("b", 1, long.MaxValue, isLive: true, 0, CancellationToken.None),
            "tag" => new EventReader(store, _keys).ByTagAsync("t", 0, isLive: true, CancellationToken.None),
            _ => new AllEventsReader(store, _keys, new OrderSizes()).ReadAsync(0, isLive: true, CancellationToken.None),
        },
        CancellationToken.None).GetAsyncEnumerator(CancellationToken.None);

    private long Next(IAsyncEnumerator<StoredEvent> query) => _store.Run(() => query.MoveNextAsync().AsTask()) ? query.Current.SequenceNr : -1;

    private List<T> All<T>(IAsyncEnumerable<T> query) => _store.Run(() => query.ToListAsync(CancellationToken.None).AsTask());

    private void Put(string key) => _store.Apply([new EventStoreWrite { Puts = { (Encoding.UTF8.GetBytes(key), "x"u8.ToArray()) } }]);

    private void Write(long number) => Change(writer =>
        writer.WriteAsync(new EventOwner("b", _keys, "a"), [new NewEvent(number, new EventRecord("", _store.Revision, 0, "", "", ["t"], default))]));

    private void Delete(long to) => Change(writer => writer.DeleteAsync("b", to, owner: null, CancellationToken.None));

    private void Change(Func<EventWriter, Task> change) => _store.Run(async () =>
    {
        await change(new EventWriter(_store, _keys, TimeSpan.FromMinutes(1)));
        return true;
    });
}
