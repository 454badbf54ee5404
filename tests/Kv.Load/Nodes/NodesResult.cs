namespace Kv.Load.Nodes;

/// <summary>The figures of one server at one size.</summary>
/// <param name="Fault">Null if each write was answered, and each watcher got each event.</param>
internal sealed record NodesResult(
    string Server, int Nodes, (double Server, double Load) Cores, Latencies Steady, Latencies BesideList, Latencies Watch,
    double ListSeconds, double PeakBytes, long DiskBytes, string? Fault)
{
    public const string Head = """
        | server | nodes | cores | load's cores | heartbeat p50, ms | p99 | max | p99 beside the list | list, s | watch p99 | memory, MiB | disk, MiB | fault |
        |---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|---|
        """;

    public double P99Ms => Ms(Steady, 0.99);

    public override string ToString() =>
        $"| {Server} | {Nodes} | {Cores.Server:0.00} | {Cores.Load:0.00} | {Ms(Steady, 0.5):0.0} | {P99Ms:0.0} | {Ms(Steady, 1):0} "
        + $"| {Ms(BesideList, 0.99):0.0} | {ListSeconds:0.00} | {Ms(Watch, 0.99):0.0} | {PeakBytes / (1 << 20):0} | {DiskBytes >> 20} | {Fault} |";

    private static double Ms(Latencies latencies, double fraction) => latencies.Quantile(fraction) / 1000;
}
