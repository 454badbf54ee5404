namespace Kv.Load.Figures;

/// <summary>A server's throughput and p99 latency at one offered rate of puts.</summary>
/// <param name="Offered">Puts that were due per second.</param>
/// <param name="Achieved">Puts that were acknowledged per second, while puts were offered.</param>
/// <param name="P99Ms">Of all puts, including those that were acknowledged afterwards.</param>
internal sealed record LoadPoint(string Server, double Offered, double Achieved, double P99Ms)
{
    /// <summary>Whether the server fell behind by more than a tenth.</summary>
    public bool IsSaturated => Achieved < Offered * 0.9;

    /// <summary>Sums up one run.</summary>
    public static LoadPoint Of(string server, double offered, IReadOnlyList<TimedPut> puts)
    {
        var seconds = puts.Count / offered;
        var achieved = puts.Count(put => put.Done <= seconds) / seconds;
        var latencies = new Latencies();
        foreach (var put in puts)
        {
            latencies.Add((long)(put.Milliseconds * 1e6));
        }

        return new LoadPoint(server, offered, achieved, latencies.Quantile(0.99) / 1000);
    }

    /// <summary>The medians of the rounds of one server at one rate.</summary>
    public static LoadPoint Median(IReadOnlyList<LoadPoint> rounds) => rounds[0] with
    {
        Achieved = Table.Median(rounds.Select(static round => round.Achieved)),
        P99Ms = Table.Median(rounds.Select(static round => round.P99Ms)),
    };
}
