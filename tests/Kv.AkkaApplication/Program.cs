using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Pattern;
using Kv.AkkaApplication;
using Kv.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

// The application of the process tests in Kv.Extensions.Examples.Tests. It uses only the API of release 0.1.0, so that it also builds against that release.
//   --urls URL  --hocon SETTINGS  --endpoints URL,URL --address URL (WithKvCluster; otherwise WithKvNode)
var builder = WebApplication.CreateBuilder(args);
var (hocon, endpoints) = (builder.Configuration["hocon"] ?? "", builder.Configuration["endpoints"]);
builder.Logging.AddSimpleConsole(static console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "))
    .AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
builder.Services.AddHealthChecks();
builder.Services.AddAkka("kv", akka =>
{
    akka.WithClustering(new ClusterOptions { Roles = ["app"] });
    if (endpoints is null)
    {
        akka.WithKvNode(hocon);
    }
    else
    {
        akka.AddHocon(hocon, HoconAddMode.Prepend)
            .WithKvCluster(new KvClusterOptions { Endpoints = endpoints.Split(','), Address = builder.Configuration["address"]! });
    }

    akka.WithShardRegion<Ledger>(
        "ledger", static id => Props.Create(() => new Ledger(id)), new ByLedger(), new ShardOptions { Role = "app", RememberEntities = true });
    akka.WithSingleton<Add>(
        Ledger.Singleton,
        BackoffSupervisor.Props(Backoff.OnStop(
            Props.Create(() => new Ledger(Ledger.Singleton)), "ledger", TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(2), 0.2, maxNrOfRetries: -1)),
        new ClusterSingletonOptions { Role = "app" });
});

var app = builder.Build();
app.MapPost("/ledgers/{id}/{number}", static (string id, long number, ActorRegistry actors) =>
    AskAsync(actors, id, new Add(id, number, Stopwatch.GetTimestamp())));
app.MapGet("/ledgers/{id}", static (string id, ActorRegistry actors) => AskAsync(actors, id, new Show(id)));
app.MapGet("/status", static async (HealthCheckService checks) =>
    (await checks.CheckHealthAsync().ConfigureAwait(false)).Entries.TryGetValue("kv-cluster", out var check) ? check.Status.ToString() : "");
app.MapGet("/members", static (ActorSystem system) =>
    $"{Akka.Cluster.Cluster.Get(system).State.Members.Count(static member => member.Status == Akka.Cluster.MemberStatus.Up)}");
app.MapGet("/known", static (ActorSystem system) => $"{Akka.Cluster.Cluster.Get(system).State.Members.Count}");
await app.RunAsync().ConfigureAwait(false);

static async Task<IResult> AskAsync(ActorRegistry actors, string id, object message)
{
    try
    {
        var ledgers = id == Ledger.Singleton ? actors.Get<Add>() : actors.Get<Ledger>();
        return Results.Text(await ledgers.Ask<string>(message, Ledger.Patience).ConfigureAwait(false));
    }
    catch (AskTimeoutException)
    {
        return Results.StatusCode(StatusCodes.Status504GatewayTimeout);
    }
}
