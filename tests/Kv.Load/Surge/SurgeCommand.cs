using System.CommandLine;
using Kv.Load.Figures;
using Kv.Load.Servers;
using CpuLimit = Kv.Testing.Processes.CpuLimit;

namespace Kv.Load.Surge;

/// <summary>The command <c>surge</c>, with the options that it shares with <c>compare</c>.</summary>
internal sealed class SurgeCommand(Option<string> gateway, Option<string> baseline, Option<string[]> flags, Option<int> members, Option<string> dataRoot)
{
    private readonly Argument<string> _kind = new Argument<string>("load") { Description = "The calls." }.AcceptOnlyFromAmong("puts", "lists", "agents");
    private readonly Option<int> _millicores = Number("--millicores", "The CPU quota of each member.", 250);
    private readonly Option<int> _valueBytes = Number("--value-bytes", "Size of each value.", 3000);
    private readonly Option<int> _deadline = Number("--deadline-ms", "The deadline of each call.", 2000);
    private readonly Option<int> _tries = Number("--tries", "The attempts of each call, without a pause.", 1);
    private readonly Option<int> _seconds = Number("--seconds", "Length of the surge.", 20);
    private readonly Option<int> _connections = Number("--connections", "The loud connections to each member.", 4);
    private readonly Option<int> _agents = Number("--agents", "The agents that start together.", 300);
    private readonly Option<bool> _alone = new("--alone") { Description = "Leaves the baseline out." };
    private readonly Option<string?> _chart = new("--chart") { Description = "An SVG file for the chart of answers against offered load." };

    private readonly Option<double[]> _factors = new("--factors")
    {
        Description = "The offered loads, as multiples of the capacity.",
        AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = static _ => [0.5, 1, 1.5, 2, 3],
    };

    public Command Create()
    {
        var command = new Command("surge", "Offers more than the servers can do, and prints what their clients get. Needs root.")
        {
            _kind, _factors, _millicores, _valueBytes, _deadline, _tries, _seconds, _connections, _agents, _alone, _chart,
            members, gateway, baseline, flags, dataRoot,
        };
        command.SetAction((parsed, _) => RunAsync(parsed));
        return command;
    }

    private static Option<int> Number(string name, string description, int usual)
    {
        var option = new Option<int>(name) { Description = description, DefaultValueFactory = _ => usual };
        option.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<int>() <= 0)
            {
                result.AddError($"{name} must be above 0.");
            }
        });
        return option;
    }

    private static ServerKind KindOf(string name, string program, string[] arguments, CpuLimit limit)
    {
        var kind = program == "etcd" ? ServerKind.Etcd : new ServerKind(name, Path.GetFullPath(program), []);
        return kind with { Arguments = [$"--quota-backend-bytes={8L << 30}", .. arguments], Launcher = limit.Launcher };
    }

    private async Task RunAsync(ParseResult parsed)
    {
        using var limit = new CpuLimit(parsed.GetValue(_millicores));
        List<ServerKind> kinds = [KindOf("KvActors", parsed.GetRequiredValue(gateway), parsed.GetValue(flags) ?? [], limit)];
        if (!parsed.GetValue(_alone))
        {
            kinds.Add(KindOf("baseline", parsed.GetRequiredValue(baseline), [], limit));
        }

        var deadline = TimeSpan.FromMilliseconds(parsed.GetValue(_deadline));
        var length = TimeSpan.FromSeconds(parsed.GetValue(_seconds));
        var isLists = parsed.GetValue(_kind) == "lists";
        var plan = new SurgePlan(isLists, parsed.GetValue(_valueBytes), deadline, parsed.GetValue(_tries), length, parsed.GetValue(_connections));
        await (parsed.GetValue(_kind) == "agents" ? CompareAgentsAsync(parsed, kinds, plan) : CompareSurgesAsync(parsed, kinds, plan));
    }

    private async Task CompareAgentsAsync(ParseResult parsed, List<ServerKind> kinds, SurgePlan plan)
    {
        Console.WriteLine(AgentsRun.Head);
        foreach (var kind in kinds)
        {
            using var server = await StartAsync(parsed, kind);
            Console.WriteLine(await new AgentsRun(server, parsed.GetValue(_agents), plan.Deadline).RunAsync(plan.ValueBytes));
        }
    }

    private async Task CompareSurgesAsync(ParseResult parsed, List<ServerKind> kinds, SurgePlan plan)
    {
        Console.WriteLine(SurgeResult.Head);
        List<SurgeResult> results = [];
        foreach (var factor in parsed.GetRequiredValue(_factors))
        {
            foreach (var kind in kinds)
            {
                using var server = await StartAsync(parsed, kind);
                results.Add(await new SurgeRun(server, plan).RunAsync(factor));
                Console.WriteLine(results[^1]);
            }
        }

        if (parsed.GetValue(_chart) is { } file)
        {
            var points = results.Select(static result => (result.Server, result.Factor, result.Answered / result.Capacity));
            var calls = plan.Lists ? "Lists" : "Puts";
            var conditions = $"{calls} with a deadline of {plan.Deadline.TotalSeconds} s, for {plan.Length.TotalSeconds} s. "
                + $"Members: {parsed.GetValue(members)}, with {parsed.GetValue(_millicores)} millicores each.";
            await File.WriteAllTextAsync(file, Charts.Surge(points, conditions));
        }
    }

    private Task<StartedServer> StartAsync(ParseResult parsed, ServerKind kind) =>
        StartedServer.StartAsync(kind, Path.GetFullPath(parsed.GetRequiredValue(dataRoot)), parsed.GetValue(members));
}
