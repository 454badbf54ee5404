using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Kv.Actors.Settings;
using Kv.Hosting;

namespace Kv.Shop.Example;

/// <summary>One of the three processes: a member of the store, a node of the Akka cluster with a share of the carts, and a web server for them.</summary>
internal static class ShopMember
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    /// <summary>Runs until standard input ends, which is when the page ends.</summary>
    /// <param name="number">1, 2 or 3.</param>
    /// <param name="port">The page's port. The members use those after it.</param>
    /// <param name="folder">The data folder.</param>
    public static async Task RunAsync(int number, int port, string folder)
    {
        var builder = WebApplication.CreateBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.WebHost.UseUrls($"http://127.0.0.1:{port + number}");
        builder.Services.AddAkka("kv", akka => akka
            .WithClustering(new ClusterOptions { Roles = ["shop"] })
            .WithKvNode($$"""
                kv.akka.cluster = on
                kv.akka.down-after = 3s          # a paused member loses its carts sooner than by default
                kv.name = member{{number}}
                kv.data-dir = {{HoconText.Quote($"{folder}/{number}")}}
                kv.client { listen-urls = ["http://127.0.0.1:{{port + 10 + number}}"], advertise-urls = ["http://127.0.0.1:{{port + 10 + number}}"] }
                kv.peer { listen-urls = ["http://127.0.0.1:{{port + 20 + number}}"], advertise-urls = ["http://127.0.0.1:{{port + 20 + number}}"] }
                kv.cluster.initial-members = ["member1=http://127.0.0.1:{{port + 21}}",
                  "member2=http://127.0.0.1:{{port + 22}}",
                  "member3=http://127.0.0.1:{{port + 23}}"]
                """)
            .WithShardRegion<Cart>("cart", id => Props.Create(() => new Cart(id)), new ByCart(), new ShardOptions { Role = "shop" }));
        var app = builder.Build();
        app.MapGet("/carts/{cart}", (string cart, IRequiredActor<Cart> carts) => carts.ActorRef.Ask<Content>(new Show(cart), _patience));
        app.MapPost(
            "/carts/{cart}/{item}", (string cart, string item, IRequiredActor<Cart> carts) => carts.ActorRef.Ask<Content>(new Add(cart, item), _patience));
        await app.StartAsync();
        await Task.WhenAny(Task.Run(Console.In.ReadToEnd), app.WaitForShutdownAsync());          // it also ends when its node has to leave the Akka cluster
        await app.StopAsync();
    }
}
