using Akka.Actor;
using Akka.Streams.Dsl;
using Kv.Client.Akka;

namespace Kv.Client.Examples;

/// <summary>Ships five orders a second, however fast they arrive. It survives the loss of a member, and after a restart it continues at its offset.</summary>
internal static class SlowConsumer
{
    private const string OffsetKey = "offsets/shipping";

    public static async Task RunAsync(string endpoints, CancellationToken stop)
    {
        await using var kv = new KvClient(endpoints);
        using var system = ActorSystem.Create("shipping");
        var from = await kv.GetAsync(OffsetKey, stop) is { } stored ? KvOffset.Parse(stored.Value.ToString()) : null;
        Console.WriteLine(from is null ? "starting with the existing orders" : $"continuing after offset {from}");

        await KvSource.Watch(kv, KvRange.Prefix("orders/"), new KvSourceOptions { From = from, IncludeExisting = true })
            .SelectAsync(1, async change =>
            {
                if (change.Kind == KvSourceEventKind.Put)
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(200), stop);      // the slow work; the other orders wait in the store
                }

                return change;
            })

            // The result and the offset are stored in one transaction, so each change is recorded exactly once.
            .Via(KvFlow.Write<KvSourceEvent>(
                kv, static change => change.Kind == KvSourceEventKind.Put ? [KvOperation.Put($"shipped/{change.Key}", change.Value)] : [],
                checkpoint: static change => KvOperation.Put(OffsetKey, change.Offset.ToString())))
            .Where(static written => written.Element.Kind == KvSourceEventKind.Put)
            .RunForeach(static written => Console.WriteLine($"shipped {written.Element.Entry}"), system)
            .WaitAsync(stop);
    }
}
