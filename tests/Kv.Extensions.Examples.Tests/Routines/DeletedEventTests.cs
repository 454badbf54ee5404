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
    public async Task A_higher_version_keeps_a_model_that_it_cannot_rebuild_until_the_loss_is_accepted()
    {
        await using var old = await StartAsync(Sales);
        await Orders.PersistAsync(old.System, "anna", "tea", "tea", "milk");
        await Orders.DeleteAsync(old.System, "anna", 2);
        await UntilCountAsync("akka/events/anna/", 1);

        await using var updated = await StartAsync(Sales with { Version = 2 });
        var report = await updated.HealthHasAsync(Check, "Version 2 cannot rebuild the read model");
        await Assert.ThrowsAsync<InvalidOperationException>(() => KvProjection.Get(updated.System, "sales").ResetAsync());
        await using (var retagged = await StartAsync(Sales with { Version = 3, Tag = "other" }))
        {
            await retagged.HealthHasAsync(Check, "Version 3 cannot rebuild the read model");
        }

        await Orders.PersistAsync(old.System, "bert", "tea");
        Assert.Equal("milk=1 tea=3", await SalesAsync(old.System));

        await Store.PutAsync(report.Split(' ')[^2], report.Split(' ')[^1]);
        Assert.Equal("milk=1 tea=1", await SalesAsync(updated.System));
        await updated.HealthHasAsync(Check, "Healthy");
        Assert.Null(await Store.GetAsync("akka/projections/sales/accept-loss"));
    }

    [Theory]
    [InlineData("x")]
    [InlineData("")]
    public async Task An_undecodable_event_waits_for_its_projection_and_is_then_removed_with_its_tags(string value)
    {
        await RunOnceAsync(Sales);
        await using var writer = await StartAsync();
        await Orders.PersistAsync(writer.System, "anna", "damaged", "tea", "milk");
        await Orders.DeleteAsync(writer.System, "anna", 2);
        await Store.PutAsync("akka/events/anna/0000000000000001", value);

        await using var node = await StartAsync(Sales with { ShouldSkip = static failure => failure.IsUnreadable });

        Assert.Equal("milk=1 tea=1", await SalesAsync(node.System));
        await UntilCountAsync("akka/events/anna/", 1);
        await UntilCountAsync("akka/event-tags/", 1);
        await UntilCountAsync("akka/held-events/", 0);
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
