namespace Kv.Actors.Metrics;

/// <summary>The current value of a Prometheus summary of durations, in seconds.</summary>
/// <param name="Latest">The most recent value. It stands for every quantile if no other values are known.</param>
/// <param name="Sum">The sum of all values.</param>
/// <param name="Count">Number of durations.</param>
public sealed record Summary(double Latest, double Sum, long Count)
{
    /// <summary>Recent values in ascending order.</summary>
    internal IReadOnlyList<double> Sorted { get; init; } = [];

    /// <summary>Returns a quantile of the recent values.</summary>
    /// <param name="share">From 0 for the smallest to 1 for the largest.</param>
    internal double Quantile(double share) => Sorted.Count == 0 ? Latest : Sorted[Math.Min((int)(share * Sorted.Count), Sorted.Count - 1)];
}
