namespace Kv.Load.Capacity;

/// <summary>The result of one load on one server.</summary>
/// <param name="Amount">The largest load that was served completely.</param>
/// <param name="PeakBytes">The peak of <see cref="GroupMemory"/>; for a burst, in the largest one that was served.</param>
/// <param name="Faults">The failed checks.</param>
internal sealed record Reached(int Amount, Ending Ending, long PeakBytes, IReadOnlyList<string> Faults);
