using System.Diagnostics;
using Kv.Load.Capacity.Loads;
using Kv.Load.Servers;

namespace Kv.Load.Capacity;

/// <summary>Runs all loads at once on one member, in rounds, until it has refused each of those that stay.</summary>
internal static class AllTogether
{
    /// <summary>The name in <c>--rows</c>.</summary>
    public const string Name = "together";

    /// <summary>Prints the table, and returns the failed checks.</summary>
    public static async Task<List<string>> RunAsync(ServerKind kind, CapacityPlan plan)
    {
        await using var server = new LimitedServer(kind, plan.Mebibytes, plan.DataRoot);
        if (await server.TryReadAsync() is { } start)
        {
            return [$"no answer after the start: {start.Text}"];
        }

        var parts = CapacityRow.All.Select(row => new Part(row, server, plan)).ToArray();
        bool isLast;
        do
        {
            // In the last round, the bursts meet a member that is full.
            isLast = !parts.Any(static part => part.IsGrowing);
            await RunRoundAsync(parts);
        }
        while (!isLast);

        Console.WriteLine($"\n| All together in {plan.Mebibytes:N0} MiB, peak {server.PeakBytes() >> 20:N0} MiB | Served | Last ended by |\n|---|--:|---|");
        Array.ForEach(parts, static part => Console.WriteLine(part.Line));
        var faults = await server.CheckSurvivalAsync([.. parts.Select(static part => part.Load)]);
        return [.. parts.SelectMany(static part => part.Faults), .. faults];
    }

    private static async Task RunRoundAsync(Part[] parts)
    {
        foreach (var part in parts)
        {
            await part.PrepareAsync();
        }

        await Task.WhenAll(parts.Select(static part => part.StepAsync()));
        foreach (var part in parts.Where(static part => part.IsGrowing))
        {
            await part.FinishStepAsync();
        }
    }

    /// <summary>One load. If it stays, it grows by half in each round; a burst is repeated with the same size.</summary>
    private sealed class Part(CapacityRow row, LimitedServer server, CapacityPlan plan)
    {
        private readonly Stopwatch _clock = Stopwatch.StartNew();
        private readonly (int Amount, Ending Ending) _ceiling = row.Ceiling(plan.Mebibytes);
        private readonly int _typical = row.Typical(plan.Mebibytes);
        private int _served;
        private int _rounds;
        private int _servedRounds;
        private Ending? _ending;

        public MemoryLoad Load { get; } = row.Create(server.NewClient);

        public List<string> Faults { get; } = [];

        public bool IsGrowing { get; private set; } = !row.IsBurst;

        public string Line => $"| {row.Title} | {Served} | {_ending?.Text ?? "–"} |";

        private string Served => row.IsBurst ? $"{Next:N0} in {_servedRounds} of {_rounds} rounds" : $"{_served:N0}";

        private int Next => Math.Min(_ceiling.Amount, row.IsBurst ? _typical / 2 : _served + Math.Max(_typical / 32, _served / 2));

        public async Task PrepareAsync() => await TryAsync(Load.PrepareAsync);

        public async Task StepAsync()
        {
            _rounds++;
            if ((row.IsBurst || IsGrowing) && await TryAsync(Load.RunAsync))
            {
                _served = Next;
                _servedRounds++;
            }
        }

        /// <summary>Repeats a failed step while the other loads rest. A refusal during a burst does not mean that the member is full.</summary>
        public async Task FinishStepAsync()
        {
            if (_ending is not null)
            {
                _ending = null;
                await StepAsync();
            }

            _ending ??= _served == _ceiling.Amount ? _ceiling.Ending : plan.EndingAfter(_clock.Elapsed);
            IsGrowing = _ending is null;
        }

        private async Task<bool> TryAsync(Func<int, Task> step)
        {
            if (await server.TryAsync(() => step(Next)) is not { } ending)
            {
                return true;
            }

            _ending = ending;
            if (ending.Cause == Cause.Fault)
            {
                Faults.Add($"{row.Name}: {ending.Text}");
            }

            return false;
        }
    }
}
