using Kv.Client.Akka;
using Xunit;
using static Kv.Extensions.Examples.Tests.ProjectionTests;

namespace Kv.Extensions.Examples.Tests.Routines;

public sealed class ProjectionVersionTests : ProjectionSpec
{
    [Fact]
    public async Task A_higher_version_rebuilds_once_and_the_lower_one_never_takes_it_back()
    {
        var resets = 0;
        var second = Sales with { Version = 2, Tag = null, OnReset = _ => Task.FromResult(Interlocked.Increment(ref resets)) };
        await using var old = await StartAsync(Sales);
        await Orders.PersistAsync(old.System, "anna", "tea");
        Assert.Equal("tea=1", await SalesAsync(old.System));
        for (var start = 0; start < 2; start++)
        {
            await using var updated = await StartAsync(second, static (envelope, context) => Task.Run(() => context.Put(envelope.PersistenceId, "new")));
            Assert.Equal("anna=new", await SalesAsync(updated.System));
            await old.HealthHasAsync(Check, "Healthy");
        }

        Assert.Equal(1, resets);
        await Assert.ThrowsAsync<InvalidOperationException>(() => KvProjection.Get(old.System, "sales").ResetAsync());
        await Store.DeleteAsync("akka/projections/sales/offset");
        await old.HealthHasAsync(Check, "has version 2, which no process runs");
        Assert.Null(await Store.GetAsync("akka/projections/sales/offset"));
    }

    [Fact]
    public async Task An_old_node_waits_for_a_higher_version_with_another_tag()
    {
        await using var old = await StartAsync(Sales with { Tag = "unused" });
        await Orders.PersistAsync(old.System, "anna", "tea");
        await SalesAsync(old.System);
        await using var updated = await StartAsync(Sales with { Version = 2 });
        await SalesAsync(updated.System);

        await Orders.PersistAsync(old.System, "bert", "tea");

        Assert.Equal("tea=2", await SalesAsync(old.System));
    }

    [Fact]
    public async Task A_changed_tag_is_reported_while_the_old_node_still_runs()
    {
        await using var old = await StartAsync(Sales);
        await SalesAsync(old.System);
        await using var changed = await StartAsync(Sales with { Tag = "other" });
        await changed.HealthHasAsync(Check, "Raise the projection's Version");
    }

    /// <summary>Neither value may ever change.</summary>
    [Theory]
    [InlineData(1, """{"version":1,"tag":"order","offset":POSITION}""")]
    [InlineData(7, """{"version":2,"tag":"order","offset":POSITION,"projection":7}""")]
    public async Task A_stored_offset_of_each_format_is_continued(int version, string offset)
    {
        await using var writer = await StartAsync();
        await Orders.PersistAsync(writer.System, "anna", "tea", "milk");
        var first = await Store.GetAsync("akka/events/anna/0000000000000001");
        await Store.PutAsync("akka/projections/sales/offset", offset.Replace("POSITION", $"{first!.ModRevision << 16}", StringComparison.Ordinal));
        await Store.PutAsync("akka/read-models/sales/tea", "kept");
        await Orders.DeleteAsync(writer.System, "anna", 2);
        await using var node = await StartAsync(Sales with { Version = version });
        Assert.Equal("milk=1 tea=kept", await SalesAsync(node.System));
    }
}
