using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Kv.Client;
using Kv.Client.Akka;

namespace Kv.Readme.Examples;

/// <summary>Prints five orders a second, and continues where it has stopped. It needs the package Kv.Client.Akka.</summary>
public static class StreamExample
{
    /// <param name="system">Runs the stream, and logs a missing server.</param>
    /// <param name="members">The client URLs of all members.</param>
    public static async Task RunAsync(ActorSystem system, string[] members)
    {
        await using var kv = new KvClient(members);
        await KvSource.Consume(kv, "shipping", KvRange.Prefix("orders/"))
            .Throttle(5, TimeSpan.FromSeconds(1), 1, ThrottleMode.Shaping)
            .RunWith(KvSink.Commit((order, _) => Console.WriteLine($"{order.Kind} {order.Key}")), system);
    }
}
