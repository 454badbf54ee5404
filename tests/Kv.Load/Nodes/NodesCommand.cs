using System.CommandLine;
using Kv.Load.Figures;
using Kv.Load.Servers;

namespace Kv.Load.Nodes;

/// <summary>The command <c>nodes</c>.</summary>
internal static class NodesCommand
{
    private const int MinNodes = 100;
    private const string InlineCompletions = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";

    /// <summary>Creates the command, with the options that it shares with <c>compare</c>.</summary>
    public static Command Create(Option<string> gateway, Option<string> baseline, Option<string[]> flags, Option<int> members, Option<string> dataRoot)
    {
        var sizes = new Option<int[]>("--nodes")
        {
            Description = "The sizes to run. A server skips those after its first fault.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = static _ => [5000, 12_000, 30_000, 60_000, 100_000],
        };
        var seconds = new Option<double>("--seconds") { Description = "Length of the steady load.", DefaultValueFactory = static _ => 40 };
        var compact = new Option<double>("--compact") { Description = "Seconds between compactions.", DefaultValueFactory = static _ => 15 };
        var memory = new Option<int?>("--memory") { Description = "Memory limit of a single member in MiB. Needs root." };
        var kill = new Option<bool>("--kill-leader") { Description = "Kills the leader halfway. Failed writes are then repeated, and are no fault." };
        var alone = new Option<bool>("--alone") { Description = "Leaves the baseline out." };
        var chart = new Option<string?>("--chart") { Description = "An SVG file for the chart of p99 against nodes." };
        var command = new Command("nodes", "Sends the storage traffic of a large Kubernetes cluster over TLS, beside etcd, and prints a table.")
        {
            sizes, seconds, compact, memory, kill, alone, chart, members, gateway, baseline, flags, dataRoot,
        };
        command.SetAction(async (parsed, _) =>
        {
            var plan = new NodesPlan(
                TimeSpan.FromSeconds(parsed.GetValue(seconds)), TimeSpan.FromSeconds(parsed.GetValue(compact)), parsed.GetValue(members),
                parsed.GetValue(kill), parsed.GetValue(memory), Path.GetFullPath(parsed.GetRequiredValue(dataRoot)));
            if (FindProblem(plan, parsed.GetRequiredValue(sizes)) is { } problem)
            {
                await Console.Error.WriteLineAsync(problem, CancellationToken.None);
                return 2;
            }

            SpareProcessors();
            using var security = new ServerSecurity(SecurityKinds.Certificates);
            var measured = KindOf("KvActors", parsed.GetRequiredValue(gateway), security, parsed.GetValue(flags) ?? []);
            List<ServerKind> kinds = parsed.GetValue(alone) ? [measured] : [measured, KindOf("baseline", parsed.GetRequiredValue(baseline), security, [])];
            var results = await CompareAsync(kinds, parsed.GetRequiredValue(sizes), plan);
            if (parsed.GetValue(chart) is { } file)
            {
                var points = results.Where(static result => result.Steady.Count > 0).Select(static result => (result.Server, result.Nodes, result.P99Ms));
                await File.WriteAllTextAsync(file, Charts.ByNodes(points, plan.Members), CancellationToken.None);
            }

            return results.Exists(result => result.Server == measured.Name && result.Fault is not null) ? 1 : 0;
        });
        return command;
    }

    private static string? FindProblem(NodesPlan plan, int[] sizes) => plan switch
    {
        { Length.Ticks: <= 0 } or { Compaction.Ticks: <= 0 } => "--seconds and --compact must be above 0.",
        { KillsLeader: true, Members: < 3 } => "--kill-leader needs --members 3.",
        { MemoryMiB: not null, Members: > 1 } => "--memory is for a single member.",
        _ when sizes.Any(static size => size < MinNodes) => $"--nodes must be at least {MinNodes}.",
        _ => null,
    };

    /// <summary>This program shares the processors with the server. So it handles a response on the thread that receives it, and no thread spins.</summary>
    private static void SpareProcessors()
    {
        Environment.SetEnvironmentVariable(InlineCompletions, "1");
        AppContext.SetData("System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "0");
    }

    private static ServerKind KindOf(string name, string program, ServerSecurity security, string[] flags)
    {
        var kind = program == "etcd" ? ServerKind.Etcd : new ServerKind(name, Path.GetFullPath(program), []);
        return kind with { Security = security, Arguments = [$"--quota-backend-bytes={32L << 30}", .. flags], Launcher = ["env", "-u", InlineCompletions] };
    }

    private static async Task<List<NodesResult>> CompareAsync(List<ServerKind> kinds, int[] sizes, NodesPlan plan)
    {
        Console.WriteLine(NodesResult.Head);
        var results = new List<NodesResult>();
        foreach (var nodes in sizes)
        {
            foreach (var kind in kinds.Where(kind => !results.Exists(result => result.Server == kind.Name && result.Fault is not null)))
            {
                using var limit = plan.MemoryMiB is { } mebibytes ? new Testing.Processes.MemoryLimit(mebibytes) : null;
                var limited = kind with { Launcher = [.. limit?.Launcher ?? [], .. kind.Launcher] };
                using var server = await StartedServer.StartAsync(limited, plan.DataRoot, plan.Members);
                using var run = new NodesRun(server, nodes, plan);
                results.Add(await run.RunAsync());
                Console.WriteLine(results[^1]);
            }
        }

        return results;
    }
}
