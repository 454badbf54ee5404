using Akka.Actor;
using Akka.Streams;
using Kv.Client.Akka;

namespace Kv.Client.Examples;

/// <summary>Ships five orders a second, however fast they arrive. It survives the loss of a member, and another process continues at its position.</summary>
internal static class SlowConsumer
{
    public static async Task RunAsync(string endpoints, CancellationToken stop)
    {
        await using var kv = new KvClient(endpoints);
        using var system = ActorSystem.Create("shipping");
        await KvSource.Consume(kv, "shipping", KvRange.Prefix("orders/"))
            .Via(stop.AsFlow<KvConsumerChange>(cancelGracefully: true))
            .RunWith(KvSink.Commit(ShipAsync), system);
    }

    private static async Task ShipAsync(KvConsumerChange order, KvConsumerContext context)
    {
        if (order.Kind == KvConsumerChangeKind.Put)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(200), context.CancellationToken);       // the slow work; the other orders wait in the store
            context.Put($"shipped/{order.Key}", $"{order.Revision}");                          // exactly once
            Console.WriteLine($"shipped {order.Key}");                                         // at least once
        }
    }
}
