using System.Text;
using Kv.Actors.Events;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Tests the offsets and the cost of the queries of all events. The events are put as release 0.1.0 puts them, without any index.</summary>
public sealed class AllEventsReaderTests
{
    private readonly SimEventStore _store = new(1, faults: 0);
    private readonly EventKeys _keys = new("");
    private readonly OrderSizes _sizes = new(ChunkEntries: 20, SortBytes: 4096);

    [Fact]
    public void Offsets_stay_the_same_after_deletions_and_a_compaction()
    {
        Put(("b", 1), ("a", 1), ("a", 2));
        Put(("a", 3));
        var all = Read();
        Assert.Equal(["a 1", "a 2", "b 1", "a 3"], all.Select(Text));
        Delete("a", 2);
        Put(("b", 2));
        _store.Compact();
        Assert.Equal(["b 1", "a 3", "b 2"], Read(all[1].Offset).Select(Text));       // b 1 is now the first event of its transaction
        Assert.Equal(all[2..].Select(static one => one.Offset), Read()[..2].Select(static one => one.Offset));
        Assert.Empty(Read(long.MaxValue));
        Assert.Equal(3, Read(-1).Count);
    }

    [Fact]
    public void An_event_that_is_put_a_second_time_keeps_its_place()
    {
        Put(("a", 1));
        Put(("a", 2));
        Put(("a", 1));
        Assert.Equal(["a 1", "a 2"], Read().Select(Text));
        Put(("a", 2));
        Assert.Equal(["a 1", "a 2"], Read().Select(Text));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(70, 70)]
    [InlineData(1000, 100)]
    public void FromEnd_counts_only_events_that_exist(int count, int expected)
    {
        Fill(200, ids: 2);
        _ = Read();
        Delete("id-1", 200);
        var last = _store.Run(() => Reader().ReadLastAsync(count, isLive: false, CancellationToken.None).ToListAsync().AsTask());
        Assert.Equal(Read()[^expected..].Select(Text), last.Select(Text));
    }

    [Fact]
    public void Keys_of_other_applications_and_of_careless_clients_are_ignored()
    {
        Put(("a", 1));
        foreach (var isIndexed in new[] { false, true })
        {
            var write = new EventStoreWrite();
            write.Puts.AddRange(((string[])["note", "a/b/0000000000000001", "a/00000000000000x1", "@other/a/0000000000000001"])
                .Select(key => (Encoding.UTF8.GetBytes($"akka/events/{key}{(isIndexed ? "" : "0")}"), (ReadOnlyMemory<byte>)"garbage"u8.ToArray())));
            _store.Apply([write]);
            Assert.Equal(["a 1"], Read().Select(Text));
        }

        _store.Apply([new EventStoreWrite { Puts = { (_keys.OrderHead, "garbage"u8.ToArray()) } }]);
        Assert.Contains("akka/events/%order is not the head", Assert.Throws<InvalidDataException>(() => Read()).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(500)]
    [InlineData(5000)]
    public void The_first_query_reads_each_key_twice_and_later_queries_read_only_their_events(int events)
    {
        Fill(events, ids: 50);
        _store.Compact();
        var all = Read();
        Assert.Equal(Enumerable.Range(0, events).Select(static i => $"id-{i % 50} {(i / 50) + 1}"), all.Select(Text));
        Assert.InRange(_store.KeysRead, 2 * events, 2.2 * events);
        for (var (poll, offset) = (0, all[^1].Offset); poll < 5; poll++)
        {
            Put(("new", poll + 1));
            var before = _store.KeysRead;
            offset = Assert.Single(Read(offset)).Offset;
            Assert.InRange(_store.KeysRead - before, 1, 10);
            _store.Compact();
        }

        var (read, revision) = (_store.KeysRead, _store.Revision);
        Assert.Equal(3, _store.Run(() => Reader().ReadLastAsync(3, isLive: false, CancellationToken.None).CountAsync().AsTask()));
        Assert.InRange(_store.KeysRead - read, 1, 100);
        Assert.Equal(revision, _store.Revision);               // an index that is up to date is not written
    }

    [Fact]
    public void The_index_does_not_keep_growing_when_events_are_deleted()
    {
        Put(("kept", 1));
        for (var (number, offset) = (1, 0L); number <= 1000; number++)
        {
            Put(("a", number));
            Delete("a", number - 10);
            offset = Read(offset)[^1].Offset;
        }

        var chunks = _store.Run(() => _store.ReadAsync(new EventStoreQuery(_keys.OrderRoot, _keys.OrderEnd), CancellationToken.None)).Entries;
        Assert.InRange(chunks.Sum(static chunk => OrderChunk.Decode(chunk).Count), 11, 2 * (11 + _sizes.ChunkEntries));
        Assert.Equal(["kept 1", .. Enumerable.Range(991, 10).Select(static i => $"a {i}")], Read().Select(Text));
    }

    [Fact]
    public void A_chunk_has_these_bytes()
    {
        OrderEntry[] entries = [new(0x2_0000, "a"u8.ToArray(), 1), new(0x2_0001, "a"u8.ToArray(), 2), new(0x3_0000, "bc"u8.ToArray(), 300)];
        var bytes = OrderChunk.Encode(entries);
        Assert.Equal("01" + "808008" + "0161" + "01" + "01" + "00" + "02" + "FFFF03" + "026263" + "AC02", Convert.ToHexString(bytes));
        Assert.Equal(entries, OrderChunk.Decode(new EventStoreEntry("k"u8.ToArray(), bytes, 1, 1)), static (a, b) => a.CompareTo(b) == 0);
        Assert.Throws<InvalidDataException>(() => OrderChunk.Decode(new EventStoreEntry("k"u8.ToArray(), bytes.AsMemory(0, bytes.Length - 1), 1, 1)));
    }

    [Theory]
    [InlineData(1, 100)]
    [InlineData(2, 20_000)]
    [InlineData(3, int.MaxValue)]
    public void The_external_sort_matches_a_sort_in_memory(int seed, int runBytes)
    {
        var random = new Prng((ulong)seed);
        var entries = Enumerable.Range(0, 2000).Select(i => new OrderEntry(random.NextInt(300), Encoding.UTF8.GetBytes($"{random.NextInt(5)}"), i)).ToList();
        using var sorter = new OrderSorter(runBytes);
        entries.ForEach(sorter.Add);
        Assert.Equal(entries.Order(), sorter.Sorted().ToList(), static (a, b) => a.CompareTo(b) == 0);
    }

    private static string Text(StoredEvent one) => $"{one.Id} {one.SequenceNr}";

    private AllEventsReader Reader() => new(new RetryingEventStore(_store, TimeSpan.MaxValue), _keys, _sizes);

    private List<StoredEvent> Read(long after = 0) => _store.Run(() => Reader().ReadAsync(after, isLive: false, CancellationToken.None).ToListAsync().AsTask());

    private void Fill(int events, int ids)
    {
        for (var i = 0; i < events; i++)
        {
            Put(($"id-{i % ids}", (i / ids) + 1));
        }
    }

    private void Put(params (string Id, long Number)[] events)
    {
        var write = new EventStoreWrite();
        write.Puts.AddRange(
            events.Select(one => (EventKeys.Numbered(_keys.EventsOf(one.Id), one.Number), new EventRecord("", 0, 0, "", "", [], default).Encode())));
        _store.Apply([write]);
    }

    private void Delete(string id, long to) =>
        _store.Apply([new EventStoreWrite { Deletes = { (_keys.EventsOf(id), EventKeys.Numbered(_keys.EventsOf(id), Math.Max(0, to + 1))) } }]);
}
