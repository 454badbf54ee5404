using System.CommandLine;
using Kv.Chaos;
using Kv.Chaos.Pressure;
using Kv.Chaos.Recipes;
using Kv.Chaos.Servers;
using KvServer = Kv.Testing.Processes.KvServer;

var server = new Option<string>("--server")
{
    Description = "'kv' for this service, 'etcd' to test the harness itself.",
    DefaultValueFactory = static _ => "kv",
};
server.AcceptOnlyFromAmong("kv", "etcd");
var gateway = new Option<string?>("--gateway") { Description = "Kv.Gateway.dll or native program of another build to test." };
var minutes = new Option<double>("--minutes") { Description = "Total duration of the faults in all rounds.", DefaultValueFactory = static _ => 2 };
var round = new Option<double>("--round-minutes")
{
    Description = "Duration of one round's faults, before recovery and checks.",
    DefaultValueFactory = static _ => 2,
};
var seed = new Option<int?>("--seed") { Description = "Determines faults and requests; random by default. Round n uses seed + n." };
var workers = new Option<int>("--clients") { Description = "Clients that read and write.", DefaultValueFactory = static _ => 8 };
var pace = new Option<double>("--rest-ms") { Description = "Pause of each client between two requests.", DefaultValueFactory = static _ => 25 };
var calm = new Option<bool>("--no-faults") { Description = "Injects no faults." };
var update = new Option<bool>("--update")
{
    Description = "Instead of faults, updates the members in turn from the --gateway build to this build, with one rollback.",
};
var peerTls = new Option<bool>("--peer-tls") { Description = "Uses mutual TLS between members. With --server kv, a fault renews the certificates." };
var slowSyncs = new Option<bool>("--slow-syncs") { Description = "Delays the members' syncs by 2 to 20 ms, differently for each member and in each round." };
slowSyncs.Validators.Add(static result =>
{
    if (result.GetValueOrDefault<bool>() && Kv.Testing.Processes.SlowSyncs.Obstacle() is { } obstacle)
    {
        result.AddError(obstacle);
    }
});
var keep = new Option<string?>("--keep") { Description = "Folder for logs and history when a check fails." };
var kills = new Option<int>("--kills") { Description = "How often the leader is killed.", DefaultValueFactory = static _ => 100 };
foreach (var positive in (Option<double>[])[minutes, round, pace])
{
    positive.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<double>() <= 0));
}

foreach (var positive in (Option<int>[])[workers, kills])
{
    positive.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<int>() < 1));
}

var run = new Command("run", "Runs three members under load and faults, and checks everything that clients saw.")
{
    server,
    gateway,
    minutes,
    round,
    seed,
    workers,
    pace,
    calm,
    update,
    peerTls,
    slowSyncs,
    keep,
};
run.SetAction(async (given, cancellation) =>
{
    var report = await ChaosRun.RunAsync(new ChaosOptions
    {
        Kind = ServerKinds.Parse(given.GetRequiredValue(server)),
        Build = given.GetValue(gateway),
        UpdateTo = given.GetValue(update) ? KvServer.Assembly() : null,
        Time = TimeSpan.FromMinutes(given.GetRequiredValue(minutes)),
        Round = TimeSpan.FromMinutes(given.GetRequiredValue(round)),
        Seed = given.GetValue(seed) ?? Random.Shared.Next(1_000_000),
        Workers = given.GetRequiredValue(workers),
        Pace = TimeSpan.FromMilliseconds(given.GetRequiredValue(pace)),
        Faults = !given.GetValue(calm),
        PeerTls = given.GetValue(peerTls),
        SlowSyncs = given.GetValue(slowSyncs),
        KeepIn = given.GetValue(keep),
        Log = Console.WriteLine,
    }, cancellation);
    Console.WriteLine(report.Summary());
    return report.Violations.Count == 0 ? 0 : 1;
});

var failover = new Command("failover", "Kills the leader repeatedly, and prints how soon writes resume.") { server, gateway, kills };
failover.SetAction(async (given, cancellation) =>
{
    var kind = ServerKinds.Parse(given.GetRequiredValue(server));
    var times = await Failover.RunAsync(kind, given.GetValue(gateway), given.GetRequiredValue(kills), Console.WriteLine, cancellation);
    Console.WriteLine(times.Count == 0 ? "no kill was measured" : Failover.Summary(kind, times));
    return times.Count == 0 ? 1 : 0;
});

var recipes = new Command(
    "recipes", "Checks the client's locks, queues, barriers and groups on three members under faults.") { server, gateway, minutes, seed };
recipes.SetAction(async (given, cancellation) =>
{
    var (trials, violations) = await RecipeRun.RunAsync(new ChaosOptions
    {
        Kind = ServerKinds.Parse(given.GetRequiredValue(server)),
        Build = given.GetValue(gateway),
        Time = TimeSpan.FromMinutes(given.GetRequiredValue(minutes)),
        Seed = given.GetValue(seed) ?? Random.Shared.Next(1_000_000),
        Log = Console.WriteLine,
    }, cancellation);
    Console.WriteLine(
        string.Join('\n', [.. trials.Select(static trial => $"{trial.Name}: {trial.Shown} times"), .. violations.Select(static found => $"FOUND {found}")]));
    return violations.Count == 0 ? 0 : 1;
});

// `dotnet test` starts the project as a program, and passes its arguments in a file.
if (args is ["@@", ..])
{
    return await Xunit.Runner.InProc.SystemConsole.ConsoleRunner.Run(args);
}

var pressure = PressureCommand.Create(gateway, seed, keep, defaultSeed: Random.Shared.Next(1_000_000));
return await new RootCommand("Tests real processes under faults.") { run, failover, recipes, pressure }.Parse(args).InvokeAsync();

static void Refuse(System.CommandLine.Parsing.OptionResult result, bool refused)
{
    if (refused)
    {
        result.AddError($"{result.Option.Name} must be above 0");
    }
}
