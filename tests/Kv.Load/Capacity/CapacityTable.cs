namespace Kv.Load.Capacity;

/// <summary>Formats the comparison as Markdown. A server that was not measured is null.</summary>
internal static class CapacityTable
{
    public static string Header(int mebibytes) =>
        $"| In {mebibytes:N0} MiB | KvActors | etcd | Ratio | KvActors ended by | etcd ended by | KvActors' peak, MiB | etcd's peak, MiB |\n"
        + "|---|--:|--:|--:|---|---|--:|--:|";

    public static string Line(string title, Reached? ours, Reached? etcd) =>
        $"| {title} | {Amount(ours)} | {Amount(etcd)} | {Ratio(ours, etcd)} | {End(ours)} | {End(etcd)} | {Peak(ours)} | {Peak(etcd)} |";

    private static string Amount(Reached? reached) => reached switch
    {
        null => "–",
        { Ending.IsLowerBound: true } => $"≥ {reached.Amount:N0}",
        _ => $"{reached.Amount:N0}",
    };

    private static string End(Reached? reached) => reached?.Ending.Text ?? "–";

    private static string Peak(Reached? reached) => reached is { PeakBytes: > 0 } ? $"{reached.PeakBytes >> 20:N0}" : "–";

    private static string Ratio(Reached? ours, Reached? etcd)
    {
        if (ours is null || etcd is not { Amount: > 0 })
        {
            return "–";
        }

        var ratio = (double)ours.Amount / etcd.Amount;
        return (ours.Ending.IsLowerBound, etcd.Ending.IsLowerBound) switch
        {
            (false, false) => $"{ratio:0.00}",
            (true, false) => $"≥ {ratio:0.00}",
            (false, true) => $"≤ {ratio:0.00}",
            (true, true) => "unknown",
        };
    }
}
