using Kv.Client.Akka;
using Xunit;
using static Kv.Extensions.Examples.Tests.ProjectionTests;

namespace Kv.Extensions.Examples.Tests.Routines;

public sealed class ExternalOffsetTests : ProjectionSpec
{
    private volatile Database _database = new("", "");

    private KvProjectionOptions Options => Sales with
    {
        OnReset = _ => Task.FromResult(_database = new Database("", "")),
        LoadOffset = _ => Task.FromResult(_database.Offset),
    };

    [Fact]
    public async Task The_database_stays_exact_when_its_answers_are_lost_and_when_it_is_restored()
    {
        await using var node = await StartAsync(akka => akka.WithKvBatchProjection(Options with { ShouldSkip = static _ => true }, async (batch, context) =>
        {
            await AppendAsync(batch, context);
            throw new IOException("the answer to the commit is lost");
        }));
        Assert.Equal("ab", await OrderAsync(node, "a", "b"));
        var backup = _database;
        Assert.Equal("abc", await OrderAsync(node, "c"));
        _database = backup;
        Assert.Equal("abcd", await OrderAsync(node, "d"));
        _database = backup;
        await Testing.Eventually.HoldsAsync(() => _database.Items == "abcd");
        await UntilCountAsync("akka/skipped-events/", 0);
    }

    [Fact]
    public async Task A_database_with_events_that_the_store_has_lost_is_reported()
    {
        await using var node = await StartAsync(akka => akka.WithKvBatchProjection(Options, AppendAsync));
        await OrderAsync(node, "a");
        var backup = await Store.GetAsync("akka/projections/sales/offset");
        await OrderAsync(node, "b");
        await Store.DeleteAsync("akka/events/anna/0000000000000002");
        await Store.PutAsync(backup!.Key, backup.Value);
        await node.HealthHasAsync(Check, "has events that the store does not have");

        await KvProjection.Get(node.System, "sales").ResetAsync();
        Assert.Equal("ac", await OrderAsync(node, "c"));
    }

    [Fact]
    public async Task A_handler_that_does_not_store_its_offset_is_reported()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => StartAsync(Options));
        await using var node = await StartAsync(akka => akka.WithKvBatchProjection(Options, static (_, _) => Task.CompletedTask));
        await Orders.PersistAsync(node.System, "anna", "a");
        await node.HealthHasAsync(Check, "The handler must commit it");
    }

    private async Task<string> OrderAsync(TestHost node, params string[] items)
    {
        await Orders.PersistAsync(node.System, "anna", items);
        await SalesAsync(node.System);
        return _database.Items;
    }

    private Task AppendAsync(KvProjectionBatch batch, KvProjectionContext context)
    {
        Assert.Equal(batch.PreviousOffset, _database.Offset);
        _database = new Database(_database.Items + string.Concat(batch.Events.Select(static one => ((Ordered)one.Event).Item)), batch.Offset);
        return Task.CompletedTask;
    }

    private sealed record Database(string Items, string Offset);
}
