using System.Text;
using Kv.Actors.Events;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Tests persistent actors in several processes that die, are cut off or are presumed dead, on a store that loses responses.</summary>
/// <remarks>Some actors follow the rules of release 0.1.0. The history is compacted now and then.</remarks>
public sealed class EventWriterTests
{
    private const int Ids = 4;
    private const int Processes = 3;
    private const int Incarnations = 40;

    [Fact]
    public void No_event_is_lost_or_duplicated_and_no_id_has_two_writers()
    {
        foreach (var seed in TestSeeds.Of(60, 3000))
        {
            new Run(seed, new SimEventStore(seed, faults: 0.15)).Check();
        }
    }

    /// <summary>Proves that the checks above detect the errors that they target.</summary>
    [Fact]
    public void A_store_without_conditions_is_noticed() => Assert.Contains(Enumerable.Range(1, 10), static seed =>
    {
        try
        {
            new Run(seed, new SimEventStore(seed, faults: 0.15) { HonoursConditions = false }).Check();
            return false;
        }
        catch (Exception noticed) when (noticed is InvalidOperationException or ArgumentException)
        {
            return true;
        }
    });

    private sealed class Run(int seed, SimEventStore store)
    {
        private const string First = "cart/0";

        private readonly EventKeys _keys = new("");
        private readonly Dictionary<(string Id, long Number), string> _acknowledged = [];
        private readonly List<Task> _actors = [];
        private readonly CancellationTokenSource _stop = new();
        private readonly List<string> _seenLive = [];
        private readonly string[] _tags = seed % 2 == 0 ? [] : ["all"];       // those without are written with fewer conditions
        private readonly RetryingEventStore _patient = new(store, TimeSpan.MaxValue);
        private int _stopped;

        public void Check()
        {
            var writers = Enumerable.Range(0, Processes).Select(_ => new EventWriter(store, _keys, TimeSpan.FromSeconds(1), eventsPerSection: 7)).ToList();
            var live = QueryAsync(isLive: true, _stop.Token);
            List<StoredEvent>[] followed = [[], []];
            var followers = followed.Select(seen => FollowAllAsync(seen, isLive: true, _stop.Token)).ToList();
            for (var begun = 0; begun < Incarnations;)
            {
                if (store.Random.NextInt(12) == 0)
                {
                    var (id, name) = ($"cart/{store.Random.NextInt(Ids)}", $"{begun++}");
                    _actors.Add(
                        _tags.Length == 0 && begun % 4 == 0 ? LiveAsReleasedAsync(id, name) : LiveAsync(id, name, writers[store.Random.NextInt(Processes)]));
                }

                if (store.Random.NextInt(60) == 0)
                {
                    store.Compact();
                }

                store.Step();
            }

            store.HasFaults = false;
            Until(() => _actors.TrueForAll(static actor => actor.IsCompleted));
            _actors.ForEach(static actor => actor.GetAwaiter().GetResult());
            Must(_stopped > 0, "no actor was ever refused: the run proves nothing");

            var found = Finish(QueryAsync(isLive: false, CancellationToken.None));
            Must(found.Distinct().Count() == found.Count, "the query has an event twice");
            var events = 0;
            for (var id = 0; id < Ids; id++)
            {
                events += CheckId($"cart/{id}", found);
            }

            Must(_tags.Length == 0 || events == found.Count, $"{events} events have the tag, and the query has {found.Count}");
            Until(() => _seenLive.Count >= found.Count);
            Must(_seenLive.SequenceEqual(found), "the live query has other events than the one afterwards");
            var all = Finish(FollowAllAsync([], isLive: false, CancellationToken.None));
            Must(all.Count == events
                && all.GroupBy(static one => one.Id).All(static id => id.Select(static (one, i) => one.SequenceNr - i).All(static n => n == 1)),
                $"{events} events are stored, and the query of all events has {all.Count}, or has them out of order");
            Until(() => Array.TrueForAll(followed, seen => seen.Count >= all.Count));
            Must(
                Array.TrueForAll(followed, seen => seen.Select(Place).SequenceEqual(all.Select(Place))),
                    "a live query of all events has other events or offsets");
            _stop.Cancel();
            Until(() => live.IsCompleted && followers.TrueForAll(static follower => follower.IsCompleted));
            Must(_acknowledged.Count > 20, "hardly anything was written");
        }

        private int CheckId(string id, List<string> found)
        {
            var all = Finish(ReadAsync(id));
            for (var i = 0; i < all.Count; i++)
            {
                Must(all[i].SequenceNr == i + 1, $"{id} has event {all[i].SequenceNr} in place {i + 1}");
            }

            foreach (var ((_, number), text) in _acknowledged.Where(one => one.Key.Id == id))
            {
                Must(number <= all.Count && Text(all[(int)number - 1].Record) == text, $"{id} has lost event {number}, {text}");
            }

            // A recovered actor knows all events before its own, and no other actor writes between its events.
            var writers = all.Select(static one => one.Record.WriterGuid).ToList();
            Must(
                writers.Distinct().Count() == writers.Where((writer, i) => i == 0 || writers[i - 1] != writer).Count(),
                $"{id} was written by two at a time: {string.Join(' ', writers)}");
            var order = found.Where(one => one.StartsWith($"{id} ", StringComparison.Ordinal)).ToList();
            Must(
                (_tags.Length == 0 && id != First) || order.SequenceEqual(all.Select(one => $"{id} {one.SequenceNr}")),
                $"the query has the events of {id} in another order: {string.Join(", ", order)}");
            return all.Count;
        }

        /// <summary>Simulates an actor that recovers, writes some events and dies, regardless of the other actors.</summary>
        private async Task LiveAsync(string id, string name, EventWriter writer)
        {
            try
            {
                var owner = new EventOwner(id, _keys, name);
                var number = await writer.RecoverAsync(owner, CancellationToken.None);
                var known = new List<StoredEvent>();
                await foreach (var one in new EventReader(_patient, _keys).ByIdAsync(id, 1, number, isLive: false, 0, CancellationToken.None))
                {
                    known.Add(one);
                }

                Must(known.Count == number, $"{name} recovers {known.Count} events of {id} and the number {number}");
                for (var more = 1 + store.Random.NextInt(12); more > 0; more--)
                {
                    var events = Enumerable.Range(0, 1 + store.Random.NextInt(3)).Select(_ => New(++number, name)).ToList();
                    await writer.WriteAsync(owner, events);
                    foreach (var one in events)
                    {
                        _acknowledged.Add((id, one.SequenceNr), Text(one.Record));
                    }
                }
            }
            catch (EventStoreException)
            {
                _stopped++;
            }
        }

        /// <summary>Simulates an actor of release 0.1.0: it puts the writer key when it recovers, and writes while that key is unchanged.</summary>
        private async Task LiveAsReleasedAsync(string id, string name)
        {
            try
            {
                var claim = await store.CommitAsync([new EventStoreWrite { Puts = { (_keys.Writer(id), Encoding.UTF8.GetBytes(name)) } }]);
                var number = (await ReadAsync(id)).Count;
                for (var more = store.Random.NextInt(6); more > 0; more--)
                {
                    var one = New(++number, name);
                    var write = new EventStoreWrite
                    {
                        Conditions = { (_keys.Writer(id), claim.Revision) },
                        Puts = { (EventKeys.Numbered(_keys.EventsOf(id), number), one.Record.Encode()) },
                    };
                    write.Puts.AddRange(number == 1 ? [(_keys.Id(id), "0"u8.ToArray())] : []);
                    if (!(await store.CommitAsync([write])).Made[0])
                    {
                        return;
                    }

                    _acknowledged.Add((id, number), Text(one.Record));
                }
            }
            catch (EventStoreException)
            {
                _stopped++;
            }
        }

        /// <summary>Reads all events, and resumes from the last offset after every few.</summary>
        private async Task<List<StoredEvent>> FollowAllAsync(List<StoredEvent> seen, bool isLive, CancellationToken cancel)
        {
            var reader = new AllEventsReader(_patient, _keys, new OrderSizes(ChunkEntries: 5));
            for (var before = -1; seen.Count > before;)
            {
                before = seen.Count;
                await foreach (var one in reader.ReadAsync(before > 0 ? seen[^1].Offset : 0, isLive, cancel).Take(23))
                {
                    seen.Add(one);
                }
            }

            return seen;
        }

        private static (string, long, long) Place(StoredEvent one) => (one.Id, one.SequenceNr, one.Offset);

        private NewEvent New(long number, string name) =>
            new(number, new EventRecord(name, number, 1, "", "", _tags, Encoding.UTF8.GetBytes($"{name} wrote {number}")));

        private static string Text(EventRecord record) => Encoding.UTF8.GetString(record.Payload.Span);

        private async Task<List<StoredEvent>> ReadAsync(string id)
        {
            var all = new List<StoredEvent>();
            await foreach (var one in new EventReader(_patient, _keys).ByIdAsync(id, 1, long.MaxValue, isLive: false, 0, CancellationToken.None))
            {
                all.Add(one);
            }

            return all;
        }

        /// <summary>
        /// Reads by tag, or the events of one id if there are no tags. After some events it resumes from the last offset, like a restarted
        /// projection.
        /// </summary>
        private async Task<List<string>> QueryAsync(bool isLive, CancellationToken cancel)
        {
            var (all, offset, isDone) = (isLive ? _seenLive : [], 0L, false);
            while (!isDone)
            {
                isDone = true;
                var (left, reader) = (17, new EventReader(_patient, _keys));
                await foreach (var one in _tags.Length > 0
                    ? reader.ByTagAsync("all", offset, isLive, cancel)
                    : reader.ByIdAsync(First, offset + 1, long.MaxValue, isLive, 0, cancel))
                {
                    all.Add($"{one.Id} {one.SequenceNr}");
                    offset = one.Offset;
                    if (--left == 0)
                    {
                        isDone = false;
                        break;
                    }
                }
            }

            return all;
        }

        private T Finish<T>(Task<T> task)
        {
            Until(() => task.IsCompleted);
            return task.GetAwaiter().GetResult();
        }

        private void Until(Func<bool> isSo)
        {
            for (var steps = 0; !isSo(); steps++)
            {
                Must(steps < 1_000_000 && store.Step(), "nothing goes on any more");
            }
        }

        private void Must(bool isSo, string otherwise)
        {
            if (!isSo)
            {
                throw new InvalidOperationException($"seed {seed}: {otherwise}");
            }
        }
    }
}
