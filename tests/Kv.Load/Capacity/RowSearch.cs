using System.Diagnostics;
using Kv.Load.Servers;

namespace Kv.Load.Capacity;

/// <summary>Raises one load on one kind of server until it ends.</summary>
internal sealed class RowSearch(CapacityRow row, ServerKind kind, CapacityPlan plan, (int Amount, Ending Ending) ceiling)
{
    /// <summary>A step adds this part of the load.</summary>
    private const int StepPart = 32;

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<string> _faults = [];

    public async Task<Reached> RunAsync()
    {
        var reached = row.IsBurst ? await BisectAsync() : await GrowAsync();
        await ReportAsync(reached.Amount, $"reached, then {reached.Ending.Text}");
        return reached;
    }

    /// <summary>A load that stays needs no second attempt: its last complete step is the result.</summary>
    private async Task<Reached> GrowAsync()
    {
        await using var server = new LimitedServer(kind, plan.Mebibytes, plan.DataRoot);
        using var load = row.Create(server.NewClient);
        var smallestStep = Math.Max(1, row.Typical(plan.Mebibytes) / 256);
        var amount = 0;
        var ending = await server.TryReadAsync();
        while (ending is null)
        {
            var next = Math.Min(ceiling.Amount, amount + Math.Max(smallestStep, amount / StepPart));
            ending = await server.TryAsync(() => load.RunAsync(next)) ?? await server.TryAsync(load.CheckHeldAsync);
            if (ending is null)
            {
                amount = next;
                ending = amount == ceiling.Amount ? ceiling.Ending : plan.EndingAfter(_clock.Elapsed);
            }
        }

        var peakBytes = server.PeakBytes();
        Record(ending, await server.CheckSurvivalAsync(load));
        return new Reached(amount, ending, peakBytes, _faults);
    }

    /// <summary>Each attempt gets a new server, so that it does not pay for the garbage and the history of earlier ones.</summary>
    private async Task<Reached> BisectAsync()
    {
        var search = new Bisection(row.Typical(plan.Mebibytes), ceiling.Amount);
        var ending = ceiling.Ending;
        var peakBytes = 0L;
        while (search.Next() is { } amount)
        {
            if (plan.EndingAfter(_clock.Elapsed) is { } late)
            {
                return new Reached(search.Passed, late, peakBytes, _faults);
            }

            await using var server = new LimitedServer(kind, plan.Mebibytes, plan.DataRoot);
            using var load = row.Create(server.NewClient);
            var failure = await server.TryReadAsync() ?? await server.TryAsync(() => load.RunAsync(amount));
            if (failure is null)
            {
                search.Pass(amount);
                peakBytes = server.PeakBytes();
            }
            else
            {
                search.Fail(amount);
                ending = failure;
            }

            Record(failure, await server.CheckSurvivalAsync(load));
            await ReportAsync(amount, failure?.Text ?? "served");
        }

        return new Reached(search.Passed, ending, peakBytes, _faults);
    }

    private void Record(Ending? ending, List<string> faults)
    {
        if (ending is { Cause: Cause.Fault })
        {
            _faults.Add(ending.Text);
        }

        _faults.AddRange(faults);
    }

    private Task ReportAsync(int amount, string text) =>
        Console.Error.WriteLineAsync($"{kind.Name}, {plan.Mebibytes} MiB, {row.Name}, {_clock.Elapsed.TotalSeconds:0} s: {amount:N0} {text}");
}
