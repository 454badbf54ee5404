using Kv.Actors.Events;
using Xunit;

namespace Kv.Actors.Tests.Events;

public sealed class EventDeletionTests
{
    private const int Events = 25;
    private const string Tag = "tag";

    private static readonly string[] _ids = ["a", "b/c"];
    private static readonly CancellationToken _none = CancellationToken.None;

    [Fact]
    public void Each_projection_gets_every_deleted_event_once_and_then_nothing_is_left()
    {
        for (var seed = 0; seed < 40; seed++)
        {
            var keys = new EventKeys(seed % 2 == 0 ? "" : "shop");
            var store = new SimEventStore(seed, faults: 0.1);
            var patient = new RetryingEventStore(store, TimeSpan.MaxValue);
            var writer = new EventWriter(store, keys, TimeSpan.MaxValue, eventsPerSection: 7);
            store.Apply([Put(keys.RegistrationOf("all"), null, 0), Put(keys.RegistrationOf(Tag), Tag, 0)]);
            store.Apply([Put(new EventKeys("x").RegistrationOf("y"), null, 0)]);
            var left = store.Run(async () =>
            {
                await Task.WhenAll([.. _ids.Select(WriteAsync), ProjectAsync(null), ProjectAsync(Tag)]);
                await ReleaseAsync("all", EventKeys.MaxNumber);
                await ReleaseAsync(Tag, EventKeys.MaxNumber);
                return await new AllEventsReader(patient, keys, new OrderSizes()).ReadAsync(0, isLive: false, _none).CountAsync();
            });
            Assert.Equal(0, left);

            async Task WriteAsync(string id)
            {
                var owner = new EventOwner(id, keys, id);
                for (var number = 1; number <= Events; number++)
                {
                    await writer.WriteAsync(owner, [new NewEvent(number, EventRecord.Empty with { Tags = [Tag] })]);
                    if (number == Events || store.Random.NextBool(0.4))
                    {
                        await writer.DeleteAsync(id, number, owner, _none);
                        Assert.Equal(0, await new EventReader(patient, keys).ByIdAsync(id, 0, Events, isLive: false, 0, _none).CountAsync());
                    }
                }
            }

            async Task ProjectAsync(string? tag)
            {
                var handled = new Dictionary<string, long>();
                var events = tag is null
                    ? new AllEventsReader(patient, keys, new OrderSizes()).ReadAsync(0, isLive: true, _none)
                    : new EventReader(patient, keys).ByTagAsync(tag, 0, isLive: true, _none);
                await foreach (var one in events.Take(_ids.Length * Events))
                {
                    Assert.Equal(handled.GetValueOrDefault(one.Id) + 1, handled[one.Id] = one.SequenceNr);
                    store.Apply([Put(keys.OffsetOf(tag ?? "all"), tag, one.HandledOffset)]);
                    await ReleaseAsync(tag ?? "all", EventPosition.RevisionOf(one.HandledOffset + 1));
                }
            }

            async Task ReleaseAsync(string name, long before)
            {
                var page = await patient.ReadAsync(new EventStoreQuery(keys.HeldBy(name), EventKeys.Numbered(keys.HeldBy(name), before)), _none);
                foreach (var held in page.Entries)
                {
                    await EventDeletion.ContinueAsync(patient, keys, held, _none);
                }
            }
        }
    }

    private static EventStoreWrite Put(byte[] key, string? tag, long position) => new() { Puts = { (key, new ProjectionOffset(1, tag, position).Encode()) } };
}
