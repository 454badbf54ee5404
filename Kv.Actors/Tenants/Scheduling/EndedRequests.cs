namespace Kv.Actors.Tenants.Scheduling;

/// <summary>The sums over one tenant's requests that have ended in the current round of the <see cref="CostMeter"/>.</summary>
/// <param name="Measured">The time that has already been charged for them.</param>
/// <param name="MaxCost">The most that they can have cost.</param>
internal readonly record struct EndedRequests(TimeSpan Weight, TimeSpan Measured, TimeSpan MaxCost);
