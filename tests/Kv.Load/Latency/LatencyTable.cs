using System.Globalization;

namespace Kv.Load.Latency;

/// <summary>The calls of all rounds of a row on one cluster.</summary>
/// <param name="Latencies">The durations of the calls.</param>
/// <param name="HasNewLeader">Whether the member that led at the start of the row no longer leads at its end.</param>
internal sealed record LatencyResult(Latencies Latencies, bool HasNewLeader);

/// <summary>Formats the latency table as Markdown.</summary>
internal static class LatencyTable
{
    /// <summary>The header row and the rule below it.</summary>
    public static string Header(string ours, string theirs) =>
        $"| Conditions | Workload | {theirs}: p50, p99 ms | {ours}: p50, p99 ms | Limit, ms | Ratio to {theirs}: p50, p99 |\n|---|---|---|---|---|---|";

    /// <summary>Formats a row. Its conditions are left out if the previous row has the same.</summary>
    public static string Row(LatencyRow row, LatencyRow? previous, LatencyResult ours, LatencyResult theirs)
    {
        string Ratio(double fraction) =>
            string.Create(CultureInfo.InvariantCulture, $"{ours.Latencies.Quantile(fraction) / theirs.Latencies.Quantile(fraction):0.00}×");
        return string.Create(
            CultureInfo.InvariantCulture,
            $"| {ConditionsOf(row, previous)} | {row.Workload} | {Cell(row, theirs)} | {Cell(row, ours)} | {row.LimitMs} | {Ratio(0.5)}, {Ratio(0.99)} |");
    }

    /// <summary>Formats a row that could not be measured.</summary>
    public static string FailedRow(LatencyRow row, LatencyRow? previous, Exception failure) =>
        $"| {ConditionsOf(row, previous)} | {row.Workload} | **failed** | {failure.Message.ReplaceLineEndings(" ")} | | |";

    /// <summary>The median and the 99th percentile in milliseconds.</summary>
    public static string Percentiles(Latencies latencies) =>
        string.Create(CultureInfo.InvariantCulture, $"{latencies.Quantile(0.5) / 1000:0.0}, {latencies.Quantile(0.99) / 1000:0.0}");

    private static string ConditionsOf(LatencyRow row, LatencyRow? previous) => row.Conditions == previous?.Conditions ? "" : row.Conditions.ToString();

    private static string Cell(LatencyRow row, LatencyResult result) => Percentiles(result.Latencies) + Note(row, result);

    private static string Note(LatencyRow row, LatencyResult result) => (result.HasNewLeader, row.Conditions.LeaderSyncMs) switch
    {
        (true, null) => " (the leader changed)",
        (true, _) => " (another member leads at the end)",
        (false, not null) => " (the slow member still leads)",
        _ => "",
    };
}
