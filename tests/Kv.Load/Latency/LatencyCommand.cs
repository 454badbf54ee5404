using System.CommandLine;
using Kv.Load.Servers;
using SlowSyncs = Kv.Testing.Processes.SlowSyncs;

namespace Kv.Load.Latency;

/// <summary>The command <c>latency</c>.</summary>
internal static class LatencyCommand
{
    /// <summary>Creates the command, with the options that it shares with <c>compare</c>.</summary>
    public static Command Create(Option<int> rounds, Option<string> gateway, Option<string> baseline, Option<string[]> flags, Option<string> dataRoot)
    {
        var rows = new Option<string[]>("--rows", "--row") { Description = "Only these rows; all when left out.", AllowMultipleArgumentsPerToken = true };
        rows.AcceptOnlyFromAmong([.. LatencyRow.All.Select(static row => row.Name)]);
        var seconds = new Option<double>("--seconds") { Description = "Length of one run.", DefaultValueFactory = static _ => 2.5 };
        var warmUp = new Option<double>("--warm-up")
        {
            Description = "Seconds of load on each cluster before the first row.",
            DefaultValueFactory = static _ => 12,
        };
        var command = new Command("latency", "Measures latency on three members with slow syncs and distant peers, beside etcd, and prints a table.")
        {
            rows, rounds, seconds, warmUp, gateway, baseline, flags, dataRoot,
        };
        command.SetAction(async (parsed, _) =>
        {
            var (ours, theirs) = (parsed.GetRequiredValue(gateway), parsed.GetRequiredValue(baseline));
            var problem = (parsed.GetValue(seconds) > 0 ? null : "--seconds must be above 0.")
                ?? (parsed.GetValue(warmUp) >= 0 ? null : "--warm-up must not be below 0.")
                ?? Missing(ours) ?? Missing(theirs) ?? SlowSyncs.Obstacle();
            if (problem is not null)
            {
                await Console.Error.WriteLineAsync(problem, CancellationToken.None);
                return 2;
            }

            var wanted = parsed.GetValue(rows) ?? [];
            var plan = new Plan(
                parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)), TimeSpan.FromSeconds(parsed.GetValue(warmUp)),
                Path.GetFullPath(parsed.GetRequiredValue(dataRoot)));
            var measured = KindOf(ours == "etcd" ? "etcd (a)" : "kvactors", ours);
            var failures = await new LatencyComparison(plan).RunAsync(
                measured with { Arguments = [.. measured.Arguments, .. parsed.GetValue(flags) ?? []] },
                KindOf(theirs == "etcd" ? "etcd" : "baseline", theirs),
                [.. LatencyRow.All.Where(row => wanted.Length == 0 || wanted.Contains(row.Name))]);
            return failures == 0 ? 0 : 1;
        });
        return command;
    }

    /// <summary>A member runs in its own folder, so a build's path must be absolute.</summary>
    private static ServerKind KindOf(string name, string program) =>
        ServerKind.Of(name, program == "etcd" ? program : Path.GetFullPath(program), ServerSecurity.None);

    private static string? Missing(string program) => program switch
    {
        "etcd" => Testing.Processes.Command.Exists(program) ? null : "There is no etcd on the path.",
        _ => File.Exists(program) ? null : $"There is no {program}: build it with 'dotnet build -c Release Kv.Gateway', or name another build.",
    };
}
