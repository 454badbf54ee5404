using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Kv.Load;
using Kv.Load.Beside;
using Kv.Load.Capacity;
using Kv.Load.Clients;
using Kv.Load.Consul;
using Kv.Load.Events;
using Kv.Load.Figures;
using Kv.Load.Latency;
using Kv.Load.Nodes;
using Kv.Load.Servers;
using Kv.Load.Surge;
using Kv.Load.Tenants;
using Kv.Load.Workloads;

KeyExchange.AskAsGoDoes();
Workload[] all =
[
    .. KvWorkloads.All, .. ConnectWorkloads.All, .. WatchWorkloads.All, .. LeaseWorkloads.All,
    .. KubeWorkloads.All, .. ProcessWorkloads.All, .. ClusterWorkloads.All,
];
var list = "Workloads:\n" + string.Join('\n', all.Select(static workload => $"  {workload.Name,-16} {workload.About}"));

var rounds = new Option<int>("--rounds") { Description = "Counted runs of each workload on each server.", DefaultValueFactory = static _ => 3 };
var seconds = new Option<double>("--seconds") { Description = "Length of one run.", DefaultValueFactory = static _ => 10 };
var warmUp = new Option<double>("--warm-up")
{
    Description = "Seconds each workload runs on each server before it counts; 0 measures cold, every run on a process that has just started.",
    DefaultValueFactory = static _ => 10,
};
var names = new Option<string[]>("--workloads", "--workload")
{
    Description = "Only these; all when left out. 'workloads' lists them.",
    AllowMultipleArgumentsPerToken = true,
};
var gateway = new Option<string>("--gateway")
{
    Description = "Kv.Gateway.dll or native program to measure, or 'etcd' to see how far etcd differs from itself.",
    DefaultValueFactory = static _ => GatewayAssembly(),
};
var baseline = new Option<string>("--baseline")
{
    Description = "What to compare with: 'etcd', or another build's Kv.Gateway.dll or native program.",
    DefaultValueFactory = static _ => "etcd",
};
var flags = new Option<string[]>("--flag")
{
    Description = "A flag for the measured server alone, as in --flag=--backup-interval=1s; may be repeated. With the same build as the baseline, "
        + "the table shows what the flag costs.",
};
var dataRoot = new Option<string>("--data-root")
{
    Description = "Folder for the servers' data; must be on the disk to measure, not in memory.",
    DefaultValueFactory = static _ => Path.GetTempPath(),
};
var members = new Option<int>("--members")
{
    Description = "Processes of each server; 3 starts clusters of three on loopback, and runs what means something there.",
    DefaultValueFactory = static _ => 1,
};
var security = new Option<SecurityKinds>("--security")
{
    Description = "How both are secured, with commas: tls; certificates, which clients show over TLS; users, whose tokens come with each call.",
};
var endpoint = new Option<string>("--endpoint") { Description = "host:port of a server that runs already, in plain text.", Required = true };
var processId = new Option<int?>("--pid") { Description = "That server's process, when it is on this machine: gives its CPU time and memory." };
var folder = new Option<string?>("--data-dir")
{
    Description = "That server's data folder, when it is on this machine: gives bytes written and flushes of its disk.",
};
seconds.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<double>() <= 0, "must be above 0"));
warmUp.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<double>() < 0, "must not be below 0"));
rounds.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<int>() < 1, "must be at least 1"));
members.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<int>() is < 1 or > 9, "must be 1 to 9"));
names.Validators.Add(result =>
{
    var unknown = (result.GetValueOrDefault<string[]>() ?? []).Where(name => all.All(workload => workload.Name != name)).ToArray();
    Refuse(result, unknown.Length > 0, $"does not know {string.Join(", ", unknown)}.\n{list}");
});

var compare = new Command("compare", "Starts this service and etcd, runs each workload on both in turn, and prints a table of medians and ratios.")
{
    rounds, seconds, warmUp, names, gateway, baseline, flags, dataRoot, members, security,
};
compare.SetAction(async (parsed, _) =>
{
    var program = parsed.GetValue(gateway)!;
    if (program != "etcd" && !File.Exists(program))
    {
        await Console.Error.WriteLineAsync(
            $"There is no {program}: build it with 'dotnet build -c Release Kv.Gateway', or name another with --gateway.", CancellationToken.None);
        return 2;
    }

    var plan = PlanOf(parsed) with { Members = parsed.GetValue(members) };
    var chosen = Chosen(parsed);
    if ((parsed.GetValue(names) ?? []).Length == 0)
    {
        chosen = [.. chosen.Where(workload => workload.Suits(plan.Members))];
    }

    if (chosen.FirstOrDefault(workload => !workload.Suits(plan.Members)) is { } other)
    {
        await Console.Error.WriteLineAsync(
            plan.Members == 1 ? $"{other.Name} needs a cluster: say --members 3." : $"{other.Name} is for a server alone: leave --members out.",
            CancellationToken.None);
        return 2;
    }

    var kinds = parsed.GetValue(security);
    if (chosen.FirstOrDefault(static workload => workload.OwnsProcess) is { } restarts && kinds.HasFlag(SecurityKinds.Users))
    {
        await Console.Error.WriteLineAsync($"{restarts.Name} restarts the servers, which invalidates tokens: run it without users.", CancellationToken.None);
        return 2;
    }

    using var secured = new ServerSecurity(kinds);
    var measured = ServerKind.Of(program == "etcd" ? "etcd (a)" : "kvactors", program, secured);
    return await Compare.RunAsync(
        measured with { Arguments = [.. measured.Arguments, .. parsed.GetValue(flags) ?? []] },
        ServerKind.Of(parsed.GetValue(baseline) == "etcd" ? "etcd" : "baseline", parsed.GetValue(baseline)!, secured),
        chosen,
        plan) == 0 ? 0 : 1;
});

var run = new Command("run", "Runs workloads against a server that runs already, and prints a table of medians. It leaves keys and leases behind.")
{
    endpoint, processId, folder, rounds, seconds, warmUp, names,
};
run.SetAction(async (parsed, _) =>
{
    var chosen = Chosen(parsed);
    if ((parsed.GetValue(names) ?? []).Length == 0)
    {
        chosen = [.. chosen.Where(static workload => !workload.OwnsProcess && workload.Suits(1))];
    }

    if (chosen.FirstOrDefault(static workload => workload.OwnsProcess) is { } owner)
    {
        await Console.Error.WriteLineAsync($"{owner.Name} starts and kills the server itself; only 'compare' can run it.", CancellationToken.None);
        return 2;
    }

    if (await ResolveAsync(parsed.GetValue(endpoint)!) is not { } address)
    {
        await Console.Error.WriteLineAsync($"{parsed.GetValue(endpoint)} is not a host:port that can be found.", CancellationToken.None);
        return 2;
    }

    return await RunAgainst.RunAsync(
        new RunningServer(address, parsed.GetValue(processId), parsed.GetValue(folder) is { } path ? Path.GetFullPath(path) : null),
        chosen, PlanOf(parsed)) == 0 ? 0 : 1;
});

var clients = new Command(
    "clients", "Measures what a put, a get and a watch event cost the .NET client of this repository in CPU time, beside dotnet-etcd, on one server.")
{
    rounds, seconds, gateway, dataRoot,
};
clients.SetAction((parsed, _) =>
{
    var kind = ServerKind.Of(parsed.GetValue(gateway) == "etcd" ? "etcd" : "kvactors", parsed.GetValue(gateway)!, ServerSecurity.None);
    return new ClientComparison(parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)))
        .RunAsync(kind, Path.GetFullPath(parsed.GetValue(dataRoot)!));
});

var entities = new Option<int>("--entities") { Description = "Persistent actors.", DefaultValueFactory = static _ => 1000 };
var events = new Command(
    "events", "Measures how many events persistent actors store a second in a cluster of three, beside Akka.Persistence.Sql on PostgreSQL.")
{
    rounds, seconds, gateway, dataRoot, entities,
};
events.SetAction((parsed, _) => new EventComparison(parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(entities))
    .RunAsync(ServerKind.Of("kvactors", parsed.GetValue(gateway)!, ServerSecurity.None), Path.GetFullPath(parsed.GetValue(dataRoot)!)));

var waiting = new Option<int>("--waiting") { Description = "Number of blocking queries for one key.", DefaultValueFactory = static _ => 10_000 };
var consul = new Command(
    "consul", "Measures Consul's API beside Consul: writes, and the time that a change takes to all who wait for it.") { rounds, seconds, dataRoot, waiting };
consul.SetAction((parsed, _) =>
    new ConsulComparison(parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)), Writers: 64, parsed.GetValue(waiting))
        .RunAsync(Path.GetFullPath(parsed.GetValue(dataRoot)!)));

var catalog = new Command("consul-catalog", "Measures the cost of catalog changes beside 1,000 and 10,000 services, nodes and sessions.") { rounds };
catalog.SetAction((parsed, _) => new CatalogGrowth(parsed.GetValue(rounds)).RunAsync());

var side = new Argument<string>("what") { Description = "What goes on beside the puts." }.AcceptOnlyFromAmong([.. SideWork.All.Keys]);
var writers = new Option<int>("--clients") { Description = "Puts at a time.", DefaultValueFactory = static _ => 1000 };
writers.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<int>() < 1, "must be at least 1"));
var beside = new Command("beside", "Measures puts with and without other work of the same server, in turn.")
{
    side,
    rounds,
    seconds,
    gateway,
    dataRoot,
    members,
    writers,
};
beside.SetAction((parsed, _) =>
    new SideWorkComparison(parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(members), parsed.GetValue(writers))
        .RunAsync(
            ServerKind.Of("kvactors", parsed.GetValue(gateway)!, ServerSecurity.None), Path.GetFullPath(parsed.GetValue(dataRoot)!), parsed.GetValue(side)!));

var eventRate = new Option<int>("--rate") { Description = "Events a second.", DefaultValueFactory = static _ => 10_000 };
var projection = new Command("projection", "Measures how many events a projection handles a second in a cluster of three, live and in a rebuild.")
{
    seconds, gateway, dataRoot, entities, eventRate,
};
projection.SetAction((parsed, _) => new ProjectionSpeed(TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(entities), parsed.GetValue(eventRate))
    .RunAsync(ServerKind.Of("kvactors", parsed.GetValue(gateway)!, ServerSecurity.None), Path.GetFullPath(parsed.GetValue(dataRoot)!)));

var backlog = new Option<int>("--changes") { Description = "Number of changes.", DefaultValueFactory = static _ => 300_000 };
var consumer = new Command("consumer", "Measures how many changes a consumer copies a second in a cluster of three.") { gateway, dataRoot, backlog };
consumer.SetAction((parsed, _) => new ConsumerSpeed(parsed.GetValue(backlog))
    .RunAsync(ServerKind.Of("kvactors", parsed.GetValue(gateway)!, ServerSecurity.None), Path.GetFullPath(parsed.GetValue(dataRoot)!)));

var count = new Option<int>("--events") { Description = "Number of events.", DefaultValueFactory = static _ => 1_000_000 };
var footprint = new Command("event-footprint", "Measures the memory and the files of a member that holds many events.") { gateway, dataRoot, count };
footprint.SetAction((parsed, _) => new EventFootprint(parsed.GetValue(count))
    .RunAsync(ServerKind.Of("kvactors", parsed.GetValue(gateway)!, ServerSecurity.None), Path.GetFullPath(parsed.GetValue(dataRoot)!)));

var keys = new Option<int>("--keys") { Description = "Number of keys.", DefaultValueFactory = static _ => 1_000_000 };
var valueBytes = new Option<int>("--value-bytes") { Description = "Size of each value.", DefaultValueFactory = static _ => 1024 };

var toDirectory = new Option<bool>("--to-directory") { Description = "Back up to a directory instead of SeaweedFS." };
var backup = new Command("backup-writes", "Measures puts with and without a continuous backup.") { rounds, seconds, gateway, dataRoot, members, toDirectory };
backup.SetAction((parsed, _) => BackupCost(parsed).CompareWritesAsync(
    parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(members), parsed.GetValue(toDirectory)));
var restore = new Command("backup-restore", "Compares a restore from a continuous backup with one by etcdutl.") { gateway, dataRoot, keys };
restore.SetAction((parsed, _) => BackupCost(parsed).CompareRestoreAsync(parsed.GetValue(keys)));
ContinuousBackupCost BackupCost(ParseResult parsed) =>
    new(ServerKind.Of("kvactors", parsed.GetValue(gateway)!, ServerSecurity.None), Path.GetFullPath(parsed.GetValue(dataRoot)!));

var scattered = new Option<bool>("--scattered") { Description = "Successive keys are far apart, as those of etcd's benchmark are." };
var fill = new Command("fill", "Puts keys into a server that runs already, to look at it by hand afterwards.")
{
    endpoint, processId, folder, keys, valueBytes, scattered,
};
fill.SetAction(async (parsed, _) =>
{
    if (await ResolveAsync(parsed.GetValue(endpoint)!) is not { } address)
    {
        await Console.Error.WriteLineAsync($"{parsed.GetValue(endpoint)} is not a host:port that can be found.", CancellationToken.None);
        return 2;
    }

    var server = new RunningServer(address, parsed.GetValue(processId), parsed.GetValue(folder) is { } path ? Path.GetFullPath(path) : null);
    var store = new StoreWorkloads(parsed.GetValue(keys), parsed.GetValue(valueBytes), isLikeBenchmark: parsed.GetValue(scattered));
    Console.WriteLine(await store.LoadAsync(server));
    Console.WriteLine($"Resident memory: {server.ResidentBytes() / (1 << 20):0} MiB, at the peak {server.PeakResidentBytes() / (1 << 20):0} MiB");
    return 0;
});

var subject = new Argument<string>("what") { Description = "What to measure." }.AcceptOnlyFromAmong("latency", "shares", "cost");
var withoutTenants = new Option<bool>("--without-tenants") { Description = "For latency and cost: the teams only have permissions." };
var tenants = new Command("tenants", "Measures tenants on three members. The baseline of cost is the same build, unless another is given.")
{
    subject, rounds, seconds, gateway, baseline, dataRoot, withoutTenants,
};
tenants.SetAction((parsed, _) =>
{
    var kind = ServerKind.Of("kvactors", parsed.GetValue(gateway)!, ServerSecurity.None);
    var other = parsed.GetValue(baseline) == "etcd" ? kind : kind with { Build = parsed.GetValue(baseline)! };
    var sharing = new TenantSharing(kind, Path.GetFullPath(parsed.GetValue(dataRoot)!), TimeSpan.FromSeconds(parsed.GetValue(seconds)));
    return parsed.GetValue(subject) switch
    {
        "latency" => sharing.MeasureLatencyAsync(!parsed.GetValue(withoutTenants)),
        "shares" => sharing.MeasureSharesAsync(),
        _ => sharing.MeasureCostAsync(other, !parsed.GetValue(withoutTenants), parsed.GetValue(rounds)),
    };
});

var workloads = new Command("workloads", "Lists the workloads.");
workloads.SetAction(_ => Console.WriteLine(list));

return await new RootCommand($"Load generator for anything that speaks the etcd v3 API.\n\n{list}")
{
    compare,
    FiguresCommand.Create(rounds, dataRoot),
    NodesCommand.Create(gateway, baseline, flags, members, dataRoot),
    new SurgeCommand(gateway, baseline, flags, members, dataRoot).Create(),
    LatencyCommand.Create(rounds, gateway, baseline, flags, dataRoot),
    run,
    beside,
    backup,
    restore,
    clients,
    consul,
    catalog,
    events,
    projection,
    consumer,
    footprint,
    fill,
    tenants,
    new MemoryCommand(gateway, flags, dataRoot).Create(),
    workloads,
}.Parse(args).InvokeAsync();

List<Workload> Chosen(ParseResult parsed)
{
    var wanted = parsed.GetValue(names) ?? [];
    return [.. all.Where(workload => wanted.Length == 0 || wanted.Contains(workload.Name))];
}

Plan PlanOf(ParseResult parsed) => new(
    parsed.GetValue(rounds),
    TimeSpan.FromSeconds(parsed.GetValue(seconds)),
    TimeSpan.FromSeconds(parsed.GetValue(warmUp)),
    parsed.GetResult(dataRoot) is null ? Path.GetTempPath() : Path.GetFullPath(parsed.GetValue(dataRoot)!));

static void Refuse(System.CommandLine.Parsing.OptionResult result, bool refused, string why)
{
    if (refused)
    {
        result.AddError($"{result.Option.Name} {why}");
    }
}

static async Task<IPEndPoint?> ResolveAsync(string text)
{
    if (IPEndPoint.TryParse(text, out var literal) && literal.Port > 0)
    {
        return literal;
    }

    var colon = text.LastIndexOf(':');
    if (colon <= 0 || !ushort.TryParse(text.AsSpan(colon + 1), out var port))
    {
        return null;
    }

    try
    {
        // IPv4 first: "localhost" has both, and servers listen on 127.0.0.1 unless told otherwise.
        var addresses = await Dns.GetHostAddressesAsync(text[..colon]);
        return addresses.OrderBy(static address => address.AddressFamily).FirstOrDefault() is { } first ? new IPEndPoint(first, port) : null;
    }
    catch (SocketException)
    {
        return null;
    }
}

// The release build of the gateway in this repository, found upwards from this program.
static string GatewayAssembly()
{
    for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
    {
        if (File.Exists(Path.Combine(folder.FullName, "KvActors.sln")))
        {
            return Path.Combine(folder.FullName, "Kv.Gateway", "bin", "Release", "net11.0", "Kv.Gateway.dll");
        }
    }

    return "Kv.Gateway.dll";
}
