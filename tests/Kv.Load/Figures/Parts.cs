namespace Kv.Load.Figures;

/// <summary>The values of <c>--parts</c>.</summary>
internal static class Parts
{
    public const string Throughput = "throughput", Latency = "latency", Failover = "failover";
    public const string UnderLoad = "under-load", OverTime = "over-time", Threads = "threads";

    /// <summary>The parts that add rows to the README's table.</summary>
    public static IReadOnlyList<string> OfTable { get; } = [Throughput, Latency, Failover];

    /// <summary>All parts, in the order in which they run.</summary>
    public static IReadOnlyList<string> All { get; } = [.. OfTable, UnderLoad, OverTime, Threads];
}
