using System.CommandLine;
using Kv.Testing.Processes;
using Command = System.CommandLine.Command;

namespace Kv.Chaos.Pressure;

/// <summary>The command line of the pressure mode.</summary>
internal static class PressureCommand
{
    public static Command Create(Option<string?> gateway, Option<int?> seed, Option<string?> keep, int defaultSeed)
    {
        var seeds = new Option<int>("--seeds") { Description = "Number of consecutive seeds.", DefaultValueFactory = static _ => 1 };
        var list = new Option<bool>("--list") { Description = "Prints the plans, and runs nothing." };
        var command = new Command("pressure", "Runs generated loads against members with little memory.") { gateway, seed, seeds, list, keep };
        command.Validators.Add(result =>
        {
            if (result.GetResult(seeds) is { Implicit: false } && result.GetValue(seeds) < 1)
            {
                result.AddError("--seeds must be above 0");
            }
            else if (!result.GetValue(list) && (MemoryLimit.Obstacle() ?? SlowSyncs.Obstacle()) is { } obstacle)
            {
                result.AddError(obstacle);
            }
        });
        command.SetAction(async (given, cancellation) =>
        {
            var first = given.GetValue(seed) ?? defaultSeed;
            var plans = Enumerable.Range(first, given.GetValue(seeds)).Select(PressurePlan.Draw);
            if (given.GetValue(list))
            {
                Console.WriteLine(string.Join('\n', plans));
                return 0;
            }

            return await RunAsync(plans, given.GetValue(gateway), given.GetValue(keep), cancellation);
        });
        return command;
    }

    private static async Task<int> RunAsync(IEnumerable<PressurePlan> plans, string? build, string? keepIn, CancellationToken cancellation)
    {
        List<int> failed = [];
        var count = 0;
        foreach (var plan in plans.TakeWhile(_ => !cancellation.IsCancellationRequested))
        {
            Console.WriteLine(plan);
            var violations = await PressureRun.RunAsync(plan, build, Console.WriteLine, keepIn);
            count++;
            if (violations.Count > 0)
            {
                failed.Add(plan.Seed);
                Console.WriteLine(string.Join('\n', violations.Select(violation => $"FOUND with seed {plan.Seed} {violation}")));
            }
        }

        Console.WriteLine(failed.Count == 0 ? $"{count} seeds have passed" : $"{failed.Count} of {count} seeds have failed: {string.Join(' ', failed)}");
        return failed.Count == 0 ? 0 : 1;
    }
}
