using System.CommandLine;
using Kv.Load.Figures;
using Kv.Load.Servers;

namespace Kv.Load.Capacity;

/// <summary>The command <c>memory</c>.</summary>
internal sealed class MemoryCommand(Option<string> gateway, Option<string[]> flags, Option<string> dataRoot)
{
    private const string Ours = "kvactors", Etcd = "etcd";
    private static readonly string[] AllRows = [.. CapacityRow.All.Select(static row => row.Name), AllTogether.Name];

    private readonly Option<string[]> _rows = List("--rows", "Only these loads.", AllRows).AcceptOnlyFromAmong(AllRows);
    private readonly Option<int[]> _sizes = List("--mebibytes", "The memory limits.", [256, 1024]);
    private readonly Option<string[]> _servers = List("--servers", "Only these servers.", [Ours, Etcd]).AcceptOnlyFromAmong(Ours, Etcd);
    private readonly Option<double?> _ratio = new("--stop-at-ratio") { Description = "Ends our loads at this multiple of etcd's result, to save time." };
    private readonly Option<int> _seconds = new("--row-seconds")
    {
        Description = "Time after which a load on one server is not raised further.",
        DefaultValueFactory = static _ => 900,
    };

    public Command Create()
    {
        var command = new Command("memory", "Raises each load until the server refuses it or runs out of memory, on this service and etcd 3.5. Needs root.")
        {
            gateway, flags, dataRoot, _rows, _sizes, _servers, _ratio, _seconds,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private static Option<T[]> List<T>(string name, string description, T[] all) => new(name)
    {
        Description = description,
        Arity = ArgumentArity.OneOrMore,
        AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => all,
    };

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken interrupted)
    {
        if (Obstacle(parsed) is { } obstacle)
        {
            await Console.Error.WriteLineAsync(obstacle, CancellationToken.None);
            return 2;
        }

        var servers = parsed.GetRequiredValue(_servers);
        var ours = servers.Contains(Ours) ? new ServerKind("KvActors", parsed.GetRequiredValue(gateway), parsed.GetValue(flags) ?? []) : null;
        var etcd = servers.Contains(Etcd) ? ServerKind.Etcd : null;
        if (etcd is not null && await Requirements.EtcdObstacleAsync() is { } missing)
        {
            await Console.Error.WriteLineAsync(missing, CancellationToken.None);
            if (parsed.GetResult(_servers) is { Implicit: false })
            {
                return 2;
            }

            await Console.Error.WriteLineAsync("Measuring KvActors alone.", CancellationToken.None);
            etcd = null;
        }

        Console.WriteLine(GroupMemory.IsVersion1
            ? "cgroup v1: socket buffers count in the peaks, but not against the limit."
            : "cgroup v2: socket buffers count in the peaks and against the limit.");
        using var comparison = new CapacityComparison(ours, etcd, parsed.GetRequiredValue(_rows), parsed.GetValue(_ratio));
        var root = Path.GetFullPath(parsed.GetRequiredValue(dataRoot));
        var hasPassed = true;
        foreach (var mebibytes in parsed.GetRequiredValue(_sizes))
        {
            hasPassed &= await comparison.RunAsync(new CapacityPlan(mebibytes, root, TimeSpan.FromSeconds(parsed.GetValue(_seconds)), interrupted));
        }

        return hasPassed ? 0 : 1;
    }

    private string? Obstacle(ParseResult parsed)
    {
        if (parsed.GetRequiredValue(_sizes).Any(static size => size is < 64 or > 65_536))
        {
            return "--mebibytes must be 64 to 65536.";
        }

        if (parsed.GetValue(_seconds) <= 0 || parsed.GetValue(_ratio) <= 0)
        {
            return "--row-seconds and --stop-at-ratio must be above 0.";
        }

        var program = parsed.GetRequiredValue(gateway);
        if (parsed.GetRequiredValue(_servers).Contains(Ours) && !File.Exists(program))
        {
            return $"There is no {program}: build it with 'dotnet build -c Release Kv.Gateway', or name another with --gateway.";
        }

        return Testing.Processes.MemoryLimit.Obstacle();
    }
}
