using System.CommandLine;
using Kv.Simulation.Planted;

namespace Kv.Simulation;

/// <summary>Runs seeds from the command line, and the tests for <c>dotnet test</c>.</summary>
internal static class Program
{
    private static int Main(string[] args)
    {
        var seeds = new Option<ulong>("--seeds") { Description = "How many seeds to run.", DefaultValueFactory = static _ => 300 };
        var first = new Option<ulong>("--first-seed") { Description = "The first seed.", DefaultValueFactory = static _ => 1 };
        var members = new Option<int>("--members") { Description = "Number of initial members: 1 to 5.", DefaultValueFactory = static _ => 3 };
        var faultTime = new Option<double>("--fault-time")
        {
            Description = "Simulated seconds of faults in each seed.",
            DefaultValueFactory = static _ => SimPlan.Cluster.FaultTime.TotalSeconds,
        };
        var faults = new Option<FaultKinds>("--faults")
        {
            Description = "Comma-separated kinds of faults: crashes, disks, network, time, members, stops, lag; all; none. "
                + "The README describes the kinds that 'all' omits, such as accidents, users and recovery.",
            DefaultValueFactory = static _ => FaultKinds.All,
        };
        var threads = new Option<int>("--threads") { Description = "Seeds that run at once.", DefaultValueFactory = static _ => Environment.ProcessorCount };
        var seed = new Argument<ulong>("seed") { Description = "The seed to run again." };
        seeds.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<ulong>() < 1, "must be at least 1"));
        members.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<int>() is < 1 or > 5, "must be 1 to 5"));
        faultTime.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<double>() <= 0, "must be above 0"));
        faults.Validators.Add(static result => Refuse(
            result,
            result.Tokens is [var kinds] && kinds.Value.Split(',') is { Length: > 1 } names && names.Contains("recovery"),
            "cannot combine recovery with other kinds"));
        faults.Validators.Add(static result => Refuse(
            result,
            result.Tokens is [var kinds] && Enum.TryParse<FaultKinds>(kinds.Value, ignoreCase: true, out var all)
                && all.HasFlag(FaultKinds.ZooKeeper) && !(SimPlan.ZooKeeper.Faults | SimPlan.OneVoter.Faults | FaultKinds.Sites).HasFlag(all),
            "can combine zookeeper only with onevoter, sites, 'all' and its kinds"));
        threads.Validators.Add(static result => Refuse(result, result.GetValueOrDefault<int>() < 1, "must be at least 1"));

        var run = new Command("run", "Runs seeds and prints progress and a summary of simulated time, events and faults. Exit code 1 if a seed fails.")
        {
            seeds,
            first,
            members,
            faultTime,
            faults,
            threads,
        };
        run.SetAction(parsed =>
            SimBatch.Run(parsed.GetValue(first), parsed.GetValue(seeds), PlanOf(parsed), parsed.GetValue(threads), Console.Out) ? 0 : 1);

        var replay = new Command(
            "replay", "Runs one seed with a line for each notable event. The legend is in the README.") { seed, members, faultTime, faults };
        replay.SetAction(parsed =>
        {
            try
            {
                var report = SimRun.Run(parsed.GetValue(seed), PlanOf(parsed), new Trace(Console.Out));
                Console.WriteLine(
                    $"seed {report.Seed} passed: {report.Simulated.TotalSeconds:0} s simulated, {report.Events} events, {report.Answers} answers, "
                    + $"hash {report.Hash:x16}; faults: "
                    + string.Join(", ", report.Faults.Select(static fault => $"{fault.Key} {fault.Value}")));
                return 0;
            }
            catch (ViolationException e)
            {
                Console.WriteLine(e.Message);
                return 1;
            }
        });

        var most = new Option<ulong>("--most") { Description = "Seeds tried for each planted fault.", DefaultValueFactory = static _ => 2000 };
        var only = new Option<string>("--only") { Description = "Only faults whose name contains this.", DefaultValueFactory = static _ => "" };
        var each = new Option<ulong>("--each")
        {
            Description = "Runs this many seeds per fault, and prints which checks detect it how often; 0 stops at the first detection.",
            DefaultValueFactory = static _ => 0,
        };
        var planted = new Command(
            "planted", "Injects deliberate bugs, and prints the seed that exposes each. Exit code 1 if a bug is not detected.")
        { first, most, only, each, threads };
        planted.SetAction(parsed =>
        {
            var missed = 0;
            foreach (var fault in PlantedFaults.All.Where(fault => fault.Name.Contains(parsed.GetValue(only)!, StringComparison.Ordinal)))
            {
                var (caught, found) = fault.Catch(parsed.GetValue(first), parsed.GetValue(most));
                if (caught == 0)
                {
                    missed++;
                }

                Console.WriteLine($"{(caught == 0 ? "MISSED" : caught),6}  {fault.Name}: {fault.How}\n        {found.Split('\n')[0]}");
                if (parsed.GetValue(each) is not (> 0 and var seeds))
                {
                    continue;
                }

                var all = fault.CatchAll(seeds, parsed.GetValue(threads));
                var by = all.Values.GroupBy(static what => what.Split(':')[0].Split('\n')[0]).OrderByDescending(static group => group.Count()).Take(4);
                Console.WriteLine(
                    $"        in {all.Count} of {seeds} seeds: "
                        + $"{string.Join("; ", by.Select(static group => $"{group.Count()} {group.Key[..Math.Min(60, group.Key.Length)]}"))}");
            }

            return missed == 0 ? 0 : 1;
        });

        // `dotnet test` starts the project as a program, and passes its arguments in a file.
        if (args is ["@@", ..])
        {
            return Xunit.Runner.InProc.SystemConsole.ConsoleRunner.Run(args).GetAwaiter().GetResult();
        }

        return new RootCommand("Simulates whole nodes under virtual time: network, disks, clocks and clients come from a seed.") { run, replay, planted }
            .Parse(args).Invoke();

        SimPlan PlanOf(ParseResult parsed) => new(parsed.GetValue(members), TimeSpan.FromSeconds(parsed.GetValue(faultTime)), parsed.GetValue(faults));

        static void Refuse(System.CommandLine.Parsing.OptionResult result, bool wrong, string what)
        {
            if (wrong)
            {
                result.AddError($"{result.Option.Name} {what}.");
            }
        }
    }
}
