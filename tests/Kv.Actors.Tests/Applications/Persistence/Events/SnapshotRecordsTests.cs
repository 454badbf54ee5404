using Kv.Actors.Events;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Tests snapshots in parts whose saves overlap, in a store that answers in an order drawn from a seed.</summary>
public sealed class SnapshotRecordsTests
{
    private static readonly EventKeys _keys = new("");

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 20)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Within_one_process_the_last_save_wins(int seed)
    {
        var store = new SimEventStore(seed, faults: 0);
        var records = Records(store);
        Assert.True(Run(store, () => Task.WhenAll(Save(records, 1), Save(records, 2), Save(records, 3))).IsCompletedSuccessfully);
        Assert.Equal(3, Load(store));
    }

    /// <summary>Regression: each save deleted the other's parts, and a load never ended.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void With_two_processes_one_save_stays_complete(int seed)
    {
        var store = new SimEventStore(seed, faults: 0);
        Run(store, () => Task.WhenAll(Save(Records(store), 1), Save(Records(store), 2)));
        Assert.InRange(Load(store), 1, 2);
    }

    [Fact]
    public void A_snapshot_whose_parts_are_gone_is_an_error()
    {
        var store = new SimEventStore(1, faults: 0);
        var (records, parts) = (Records(store), _keys.PartsOf("cart", 7));
        Run(store, () => Save(records, 1));
        Run(store, () => store.CommitAsync([new EventStoreWrite { Deletes = { (parts, EventKeys.After(parts)) } }]));
        Assert.Contains("parts of snapshot 7 of cart are missing", Assert.Throws<InvalidDataException>(() => Load(store)).Message, StringComparison.Ordinal);
    }

    private static SnapshotRecords Records(SimEventStore store) => new(new RetryingEventStore(store, TimeSpan.Zero), _keys);

    private static Task Save(SnapshotRecords records, byte content) =>
        records.SaveAsync("cart", 7, new EventRecord("", 0, 0, "", "", [], Enumerable.Repeat(content, 600_000).ToArray()), $"save-{content}");

    private static int Load(SimEventStore store)
    {
        var (_, record) = Run(store, () => Records(store).LoadAsync("cart", 0, long.MaxValue, static _ => true, CancellationToken.None))
            .GetAwaiter().GetResult()!.Value;
        return Assert.Single(record.Payload.ToArray().Distinct());
    }

    /// <summary>Runs calls to their end on a thread without a synchronization context, so that every continuation stays on it.</summary>
    private static T Run<T>(SimEventStore store, Func<T> begin)
        where T : Task => Task.Factory.StartNew(
        () =>
        {
            var task = begin();
            for (var steps = 0; store.Step(); steps++)
            {
                Assert.True(steps < 1000, "it does not end");
            }

            Assert.True(task.IsCompleted);
            return task;
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).GetAwaiter().GetResult();
}
