using System.Diagnostics;
using Kv.Load.Latency;
using Kv.Load.Servers;

namespace Kv.Load.Figures;

/// <summary>Runs the chosen parts and prints each result as soon as it is known. Progress goes to stderr.</summary>
/// <param name="folder">The folder for the charts.</param>
internal sealed class FiguresRun(ServerKind ours, Plan plan, IReadOnlyList<string> parts, string folder)
{
    private IReadOnlyList<ThroughputResult> _throughput = [];
    private int _failures;

    /// <summary>Returns how many parts failed. The other parts still run.</summary>
    public async Task<int> RunAsync()
    {
        if (parts.Intersect(Parts.OfTable).Any())
        {
            Console.WriteLine(FiguresTable.Header);
        }

        await RunPartAsync(Parts.Throughput, ThroughputAsync);
        await RunPartAsync(Parts.Latency, LatencyAsync);
        await RunPartAsync(Parts.Failover, FailoverAsync);
        if (_throughput.Count > 0)
        {
            PrintTable(FiguresTable.CpuTable(_throughput));
        }

        await RunPartAsync(Parts.UnderLoad, UnderLoadAsync);
        await RunPartAsync(Parts.OverTime, OverTimeAsync);
        await RunPartAsync(Parts.Threads, ThreadsAsync);
        return _failures;
    }

    private static void PrintTable(IEnumerable<string> lines) => Console.WriteLine($"\n{string.Join('\n', lines)}");

    private async Task RunPartAsync(string part, Func<Task> run)
    {
        if (!parts.Contains(part))
        {
            return;
        }

        var clock = Stopwatch.StartNew();
        try
        {
            await run();
            await Console.Error.WriteLineAsync($"  {part} took {clock.Elapsed.TotalSeconds:0} s");
        }
        catch (Exception failure) when (Compare.IsFailure(failure))
        {
            _failures++;
            await Console.Error.WriteLineAsync($"  {part} failed: {failure}");
            Console.WriteLine($"**{part} failed**: {failure.Message.ReplaceLineEndings(" ")}");
        }
    }

    private async Task ThroughputAsync()
    {
        _throughput = await Throughput.MeasureAsync(ours, plan);
        Console.WriteLine(string.Join('\n', FiguresTable.ThroughputRows(_throughput)));
    }

    private async Task LatencyAsync()
    {
        foreach (var row in LatencyRow.All.Where(static row => row.Name is "put-16-leader" or "far-get-16-follower"))
        {
            var (a, b) = await new LatencyComparison(plan).MeasureAsync(ours, ServerKind.Etcd, row);
            var milliseconds = new Pair(a.Latencies.Quantile(0.5) / 1000, b.Latencies.Quantile(0.5) / 1000);
            Console.WriteLine(FiguresTable.LatencyRow(row, milliseconds));
        }
    }

    private async Task FailoverAsync()
    {
        var seconds = await Failover.MeasureAsync(ours, plan);
        Console.WriteLine(FiguresTable.FailoverRow(seconds));
    }

    private async Task UnderLoadAsync()
    {
        var points = await LatencyUnderLoad.MeasureAsync(ours, plan);
        PrintTable(FiguresTable.LoadTable(points));
        await SaveAsync("latency-under-load.svg", Charts.UnderLoad(points));
    }

    private async Task OverTimeAsync()
    {
        var timelines = await LatencyOverTime.MeasureAsync(ours, plan);
        PrintTable(FiguresTable.EventTable(timelines));
        await SaveAsync("latency-over-time.svg", Charts.OverTime(timelines));
    }

    private async Task ThreadsAsync()
    {
        var (puts, gets) = await LeaderThreads.MeasureAsync(ours, plan);
        PrintTable(FiguresTable.ThreadTable(puts, gets));
    }

    private async Task SaveAsync(string name, string svg)
    {
        var path = Path.Combine(folder, name);
        await File.WriteAllTextAsync(path, svg);
        await Console.Error.WriteLineAsync($"  wrote {path}");
    }
}
