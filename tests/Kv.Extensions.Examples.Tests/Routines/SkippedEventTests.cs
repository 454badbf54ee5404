using System.Text;
using Akka.Persistence.Query;
using Kv.Client;
using Kv.Client.Akka;
using Xunit;
using static Kv.Extensions.Examples.Tests.ProjectionTests;

namespace Kv.Extensions.Examples.Tests.Routines;

public sealed class SkippedEventTests : ProjectionSpec
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_chosen_events_are_skipped_and_each_is_recorded(bool inBatches)
    {
        await using var writer = await StartAsync();
        await Orders.PersistAsync(writer.System, "anna", "tea", "renamed", "tea", "damaged", "throws", "large", "tea", "throws", "milk");
        var renamed = await Store.GetAsync("akka/events/anna/0000000000000002");
        var text = Encoding.Latin1.GetString(renamed!.Value.Span).Replace("Ordered", "Ordains", StringComparison.Ordinal);
        await Store.PutAsync(renamed.Key, Encoding.Latin1.GetBytes(text));
        await Store.PutAsync("akka/events/anna/0000000000000004", "x");

        var options = Sales with { ShouldSkip = static failure => failure.IsUnreadable || failure.SequenceNr is 5 or 6 };
        await using var node = await StartAsync(akka => _ = inBatches
            ? akka.WithKvBatchProjection(options, HandleAllAsync)
            : akka.WithKvProjection(options, HandleAsync));

        await node.HealthHasAsync(Check, "fails at event 8 of anna");
        Assert.Equal("3", $"{Assert.Single(await Store.ListAsync(KvRange.Prefix("akka/read-models/"))).Value}");
        var skipped = await Store.ListAsync(KvRange.Prefix("akka/skipped-events/sales/anna/"));
        Assert.Matches(
            "^2 .*Ordains.*\n4 InvalidDataException.*\n5 FormatException: wrong\n6 .*too large.*$",
            string.Join('\n', skipped.Select(static one => $"{one.Key.ToString()[^1]} {one.Value}")));
    }

    private static async Task HandleAllAsync(KvProjectionBatch batch, KvProjectionContext context)
    {
        foreach (var envelope in batch.Events)
        {
            await HandleAsync(envelope, context);
        }
    }

    private static async Task HandleAsync(EventEnvelope envelope, KvProjectionContext context)
    {
        await CountAsync(envelope, context);
        switch (envelope.Event)
        {
            case Ordered("throws"):
                throw new FormatException("wrong");
            case Ordered("large"):
                context.Put("large", new byte[1_700_000]);
                break;
        }
    }
}
