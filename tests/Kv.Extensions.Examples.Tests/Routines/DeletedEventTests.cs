using Kv.Client;
using Kv.Client.Akka;
using Xunit;
using static Kv.Extensions.Examples.Tests.ProjectionTests;

namespace Kv.Extensions.Examples.Tests.Routines;

public sealed class DeletedEventTests : ProjectionSpec
{
    private const string Journal = "akka.persistence.journal.kv";

    [Theory]
    [InlineData(Orders.Tag)]
    [InlineData(null)]
    public async Task Deleted_events_wait_for_a_stopped_projection_and_a_later_rebuild_says_that_it_lacks_them(string? tag)
    {
        await RunOnceAsync(Sales with { Tag = tag });
        await using var writer = await StartAsync();
        await Orders.PersistAsync(writer.System, "anna", "tea", "tea", "milk");
        await Orders.DeleteAsync(writer.System, "anna", 2);
        Assert.Equal("milk", await Orders.RecoverAsync(writer.System, "anna"));

        await using var node = await StartAsync(Sales with { Tag = tag });
        Assert.Equal("milk=1 tea=2", await SalesAsync(node.System));
        await UntilCountAsync("akka/events/anna/", 1);
        await UntilCountAsync("akka/held-events/", 0);
        await node.HealthHasAsync(Check, "Healthy");

        await KvProjection.Get(node.System, "sales").ResetAsync();
        var report = await node.HealthHasAsync(Check, "Degraded: the projection sales lacks events");
        Assert.Equal("milk=1", await SalesAsync(node.System));
        await Store.DeleteAsync(report.Split(' ')[^1]);
        await node.HealthHasAsync(Check, "Healthy");
    }

    [Fact]
    public async Task An_abandoned_projection_is_reported_and_its_removal_frees_the_events()
    {
        await using var node = await StartAsync(Sales);
        await RunOnceAsync(Sales with { Name = "z/old" });
        await RunOnceAsync(Sales with { Name = "other", Tag = "unused" });
        await SalesAsync(node.System);
        await Orders.PersistAsync(node.System, "anna", "tea");
        await Orders.DeleteAsync(node.System, "anna", 1);
        await node.HealthHasAsync(Journal, "z/old holds deleted events");

        Assert.False(await KvProjection.RemoveAsync(node.System, "sales"));
        Assert.True(await KvProjection.RemoveAsync(node.System, "z/old"));
        Assert.Equal(0, await Store.CountAsync(KvRange.Prefix("akka/event")));
        Assert.Equal("tea=1", await SalesAsync(node.System));
        await node.HealthHasAsync(Journal, "Healthy");
    }

    [Fact]
    public async Task A_version_with_another_tag_frees_the_events_of_the_old_tag()
    {
        await RunOnceAsync(Sales);
        await using var writer = await StartAsync();
        await Orders.PersistAsync(writer.System, "anna", "tea");
        await Orders.DeleteAsync(writer.System, "anna", 1);
        await using var node = await StartAsync(Sales with { Version = 2, Tag = "other" });
        await UntilCountAsync("akka/event", 0);
    }

    [Fact]
    public async Task The_highest_number_of_an_import_hides_no_event()
    {
        await using var node = await StartAsync();
        await Orders.PersistAsync(node.System, "anna", "tea");
        await Store.PutAsync("akka/persistence-ids/anna", "3");
        await Orders.PersistAsync(node.System, "anna", "milk");
        Assert.Equal("tea milk", await Orders.RecoverAsync(node.System, "anna"));
    }

    private async Task RunOnceAsync(KvProjectionOptions options)
    {
        await using var node = await StartAsync(options);
        await KvProjection.Get(node.System, options.Name).WaitUntilCurrentAsync(Testing.Eventually.Limit);
    }
}
