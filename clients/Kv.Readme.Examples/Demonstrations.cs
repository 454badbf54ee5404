using Akka.Actor;
using Akka.Hosting;
using Kv.Client;
using Kv.Client.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Kv.Readme.Examples;

/// <summary>Runs each example against a server in this process, gives it some input, and ends.</summary>
internal static class Demonstrations
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(2);

    public static async Task ClusterAsync()
    {
        await using var server = await KvTestServer.StartAsync();
        using var first = await StartNodeAsync(server);
        Console.WriteLine($"billing runs on {await AskBillingAsync(first)}");
        using var second = await StartNodeAsync(server);
        await AskBillingAsync(second);
        Console.WriteLine("a second node has joined, and the first stops");
        await first.StopAsync();
        Console.WriteLine($"billing runs on {await AskBillingAsync(second)}");
        await second.StopAsync();
    }

    public static async Task StreamAsync()
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        foreach (var orders in Enumerable.Range(1, 10).Chunk(5))
        {
            var last = 0L;
            foreach (var order in orders)
            {
                last = await kv.PutAsync($"orders/{order}", "book");
            }

            Console.WriteLine("five orders wait, and the stream starts");
            var system = ActorSystem.Create("shipping", "akka.loglevel = WARNING");
            var running = StreamExample.RunAsync(system, [server.Url]);
            await WaitAsync(kv, "kv-consumers/shipping/position", position => position.Value.ToString().Contains($"\"next\":{last + 1},"));
            await system.Terminate();
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public static async Task ExtensionAsync()
    {
        await using var server = await KvTestServer.StartAsync("""kv.extensions = ["Kv.Readme.Examples.AuditTrail, Kv.Readme.Examples"]""");
        await using var kv = new KvClient(server.Url);
        foreach (var color in (string[])["red", "green"])
        {
            var revision = await kv.PutAsync("config/color", color);
            Console.WriteLine($"put config/color {color}");
            Console.WriteLine(await WaitAsync(kv, $"audit/{revision}/config/color", static _ => true));
        }
    }

    private static async Task<IHost> StartNodeAsync(KvTestServer server)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        ClusterExample.Configure(builder, [server.Url]);
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    /// <summary>Repeats its question, because a message can be lost while the singleton moves.</summary>
    private static async Task<string> AskBillingAsync(IHost node)
    {
        var billing = node.Services.GetRequiredService<ActorRegistry>().Get<Billing>();
        for (var attempt = 1; ; attempt++)
        {
            var answer = billing.Ask<string>("where", TimeSpan.FromSeconds(1));
            await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (answer.IsCompletedSuccessfully || attempt >= _patience.TotalSeconds)
            {
                return await answer;
            }
        }
    }

    private static async Task<KvEntry> WaitAsync(KvClient kv, string key, Func<KvEntry, bool> isWanted)
    {
        using var deadline = new CancellationTokenSource(_patience);
        var entries = kv.WatchAsync(key, new KvWatchOptions { IncludeExisting = true }, deadline.Token).Where(static change => change.Kind == KvEventKind.Put);
        return await entries.Select(static change => change.Entry).FirstAsync(isWanted, deadline.Token);
    }
}
