using System.Globalization;
using Kv.Load.Latency;

namespace Kv.Load.Figures;

/// <summary>Formats the results as lines of Markdown tables.</summary>
internal static class FiguresTable
{
    /// <summary>The header of the README's table, and the rule below it.</summary>
    public const string Header = "| | KvActors | etcd 3.5 | Ratio |\n|---|--:|--:|--:|";

    private const double SmallestThreadMicroseconds = 0.005;

    /// <summary>The README's rows for calls a second, then for the CPU time per write under this load program.</summary>
    public static IEnumerable<string> ThroughputRows(IReadOnlyList<ThroughputResult> results)
    {
        foreach (var result in results)
        {
            var calls = result.Writes ? "Writes" : "Linearizable reads";
            var program = result.ByBenchmark ? ", with etcd's `benchmark`" : "";
            yield return Row($"{calls} a second, {Members(result)}{program}", result.PerSecond, "");
        }

        foreach (var result in results.Where(static result => result is { Writes: true, ByBenchmark: false }))
        {
            yield return Row($"Server CPU time per write, {Members(result)}", result.ServerCpu, " µs");
        }
    }

    /// <summary>The README's row for a median latency.</summary>
    public static string LatencyRow(LatencyRow row, Pair milliseconds) => Row($"Median latency, {row.Workload} ({row.Conditions})", milliseconds, " ms");

    /// <summary>The README's row for the loss of the leader.</summary>
    public static string FailoverRow(Pair seconds) => Row("Time until writes resume after `kill -9` of the leader", seconds, " s", digits: 2);

    /// <summary>The CPU time of server and load program. Where they share the cores, the ratio of the sums predicts that of the throughput.</summary>
    public static IEnumerable<string> CpuTable(IReadOnlyList<ThroughputResult> results)
    {
        yield return "| CPU time per operation, µs | Load program | KvActors + load program | etcd + load program | etcd's sum to KvActors' |";
        yield return "|---|---|--:|--:|--:|";
        foreach (var result in results)
        {
            var (server, load) = (result.ServerCpu, result.LoadCpu);
            var call = result.Writes ? "Write" : "Read";
            var program = result.ByBenchmark ? "`benchmark`" : "Kv.Load";
            var ratio = (server.Etcd + load.Etcd) / (server.Ours + load.Ours);
            var sums = $"{server.Ours:0.0} + {load.Ours:0.0} | {server.Etcd:0.0} + {load.Etcd:0.0}";
            yield return $"| {call}, {Members(result)} | {program} | {sums} | {ratio:0.0}× |";
        }
    }

    /// <summary>The points of the chart of latency under load.</summary>
    public static IEnumerable<string> LoadTable(IReadOnlyList<LoadPoint> points)
    {
        yield return "| Server | Offered puts a second | Acknowledged | p99, ms |";
        yield return "|---|--:|--:|--:|";
        foreach (var point in points.OrderBy(static point => point.Server, StringComparer.Ordinal))
        {
            yield return $"| {point.Server} | {Rounded(point.Offered)} | {Rounded(point.Achieved)} | {Rounded(point.P99Ms)} |";
        }
    }

    /// <summary>The events of the chart of latency over time.</summary>
    public static IEnumerable<string> EventTable(IReadOnlyList<Timeline> timelines)
    {
        yield return "| Server | Event | Duration, s | Slowest put until the next event, ms |";
        yield return "|---|---|--:|--:|";
        foreach (var timeline in timelines)
        {
            foreach (var happened in timeline.Events)
            {
                yield return $"| {timeline.Server} | {happened.Name} | {happened.End - happened.Start:0.00} | {Rounded(timeline.SlowestAfter(happened))} |";
            }
        }
    }

    /// <summary>The medians of the rounds for each name, the busiest first. Idle threads are left out.</summary>
    public static IEnumerable<string> ThreadTable(IReadOnlyList<ThreadCost> puts, IReadOnlyList<ThreadCost> gets)
    {
        var rows =
            from cost in puts.Concat(gets)
            group cost.Threads by cost.Name into threads
            let put = MedianCost(puts, threads.Key)
            let get = MedianCost(gets, threads.Key)
            where Math.Max(put, get) >= SmallestThreadMicroseconds
            orderby put descending
            select $"| {threads.Key} | {threads.Max()} | {put:0.00} | {get:0.00} |";
        return ["| Leader's threads | Active threads | CPU per put, µs | CPU per get, µs |", "|---|--:|--:|--:|", .. rows];
    }

    /// <summary>Rounds to significant digits, because runs differ by more than the remaining ones.</summary>
    public static string Rounded(double value, int digits = 3)
    {
        if (!double.IsFinite(value))
        {
            return "–";
        }

        var rounded = double.Parse(value.ToString($"G{digits}", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);
        var magnitude = rounded > 0 ? (int)Math.Floor(Math.Log10(rounded)) : 0;
        var decimals = Math.Max(0, digits - 1 - magnitude);
        return rounded.ToString($"N{decimals}", CultureInfo.InvariantCulture);
    }

    private static double MedianCost(IReadOnlyList<ThreadCost> costs, string name) =>
        Table.Median(costs.Where(cost => cost.Name == name).Select(static cost => cost.Microseconds).DefaultIfEmpty());

    private static string Row(string name, Pair pair, string unit, int digits = 3) =>
        $"| {name} | {Rounded(pair.Ours, digits)}{unit} | {Rounded(pair.Etcd, digits)}{unit} | {Rounded(pair.Ours / pair.Etcd, digits: 2)}× |";

    private static string Members(ThroughputResult result) => result.Members == 1 ? "1 member" : $"{result.Members} members";
}
