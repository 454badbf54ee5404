using Akka.Hosting;
using Kv.Client.Akka;
using Kv.Testing;
using Xunit;
using static Kv.Extensions.Examples.Tests.ProjectionTests;

namespace Kv.Extensions.Examples.Tests.Routines;

/// <summary>A client and an embedded member have the same limits.</summary>
public sealed class ProjectionLimitTests : ProjectionSpec
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_event_may_write_as_many_keys_as_fit_into_a_request(bool isEmbedded)
    {
        const int Keys = 30_000;
        await using var node = await StartAsync(isEmbedded, static akka => akka.WithKvProjection(
            Sales, static (_, context) => Task.FromResult(Parallel.For(0, Keys, i => context.Put($"{i}", "")))));
        await Orders.PersistAsync(node.System, "anna", "tea");
        Assert.Equal(Keys, (await SalesAsync(node.System)).Split(' ').Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Large_events_after_small_ones_arrive_in_order_and_in_small_batches(bool isEmbedded)
    {
        const int Small = 200, Large = 14;
        var stored = new TaskCompletionSource();
        var batches = new List<long[]>();
        await using var node = await StartAsync(isEmbedded, akka => akka.WithKvBatchProjection(
            Sales with { OnReset = context => stored.Task.WaitAsync(context.CancellationToken) },
            (batch, _) => Task.Run(() => batches.Add([.. batch.Events.Select(static one => one.SequenceNr)]))));
        await Orders.PersistAsync(node.System, "anna", [.. Enumerable.Repeat("tea", Small)]);
        for (var i = 0; i < Large; i++)
        {
            await Orders.PersistAsync(node.System, "anna", new string('x', 1 << 20));
        }

        await Orders.PersistAsync(node.System, "anna", [.. Enumerable.Repeat("tea", Small)]);
        stored.SetResult();
        await KvProjection.Get(node.System, "sales").WaitUntilCurrentAsync(Eventually.Limit);
        Assert.Equal(Enumerable.Sequence(1L, Small + Large + Small, 1), batches.SelectMany(static batch => batch));
        Assert.All(batches, static batch => Assert.InRange(batch.Count(static number => number is > Small and <= Small + Large), 0, 4));
        Assert.Equal(Small + Large + Small, (await Orders.RecoverAsync(node.System, "anna")).Split(' ').Length);
    }

    private Task<TestHost> StartAsync(bool isEmbedded, Action<AkkaConfigurationBuilder> configure) =>
        isEmbedded ? TestHost.StartAsync(akka => configure(new TestMember().AddTo(akka))) : StartAsync(configure);
}
