using System.CommandLine;
using Kv.Load.Servers;

namespace Kv.Load.Figures;

/// <summary>The command <c>figures</c>.</summary>
internal static class FiguresCommand
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1);

    /// <summary>Creates the command, with the options that it shares with <c>compare</c>.</summary>
    public static Command Create(Option<int> rounds, Option<string> dataRoot)
    {
        var gateway = new Option<string>("--gateway") { Description = "The native program to measure.", Required = true };
        var output = new Option<string>("--output") { Description = "Folder for the charts; the repository's docs/reference when left out." };
        var parts = new Option<string[]>("--parts") { Description = "Only these parts; all when left out.", AllowMultipleArgumentsPerToken = true };
        parts.AcceptOnlyFromAmong([.. Parts.All]);
        var seconds = new Option<double>("--seconds")
        {
            Description = "Length of one run. The parts failover and over-time have their own schedules.",
            DefaultValueFactory = static _ => 3,
        };
        var command = new Command("figures", "Measures the README's figures on the native program and etcd 3.5, prints their tables and draws two charts.")
        {
            gateway, output, parts, rounds, seconds, dataRoot,
        };
        command.SetAction(async (parsed, _) =>
        {
            var program = parsed.GetRequiredValue(gateway);
            var chosen = parsed.GetValue(parts) is { Length: > 0 } named ? named : Parts.All;
            var problem = parsed.GetValue(seconds) >= 0.1 ? await Requirements.ObstacleAsync(program, chosen) : "--seconds must be at least 0.1.";
            if (problem is not null)
            {
                await Console.Error.WriteLineAsync(problem, CancellationToken.None);
                return 2;
            }

            var folder = parsed.GetValue(output) ?? Path.Combine(Testing.Processes.KvServer.Repository(), "docs", "reference");
            Directory.CreateDirectory(folder);
            var time = TimeSpan.FromSeconds(parsed.GetValue(seconds));
            var plan = new Plan(parsed.GetValue(rounds), time, WarmUp, Path.GetFullPath(parsed.GetRequiredValue(dataRoot)), Members: 3);
            var ours = new ServerKind("KvActors", Path.GetFullPath(program), []);
            var failures = await new FiguresRun(ours, plan, chosen, folder).RunAsync();
            return failures == 0 ? 0 : 1;
        });
        return command;
    }
}
