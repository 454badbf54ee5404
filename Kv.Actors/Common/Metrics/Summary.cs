namespace Kv.Actors.Metrics;

/// <summary>The current value of a Prometheus summary of durations, in seconds.</summary>
/// <param name="Latest">The most recent value. Nothing else is known about the distribution.</param>
/// <param name="Sum">The sum of all values.</param>
/// <param name="Count">Number of durations.</param>
public sealed record Summary(double Latest, double Sum, long Count);
