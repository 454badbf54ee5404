using Kv.Load.Servers;

namespace Kv.Load.Figures;

/// <summary>The CPU time per operation of all threads with one name, in one run.</summary>
/// <param name="Threads">How many of them used CPU time.</param>
internal sealed record ThreadCost(string Name, int Threads, double Microseconds)
{
    /// <summary>Compares two readings, whose keys identify the threads. Threads that ended in between are left out.</summary>
    public static IEnumerable<ThreadCost> Between(
        IReadOnlyDictionary<string, ProcessStat> before, IReadOnlyDictionary<string, ProcessStat> after, long operations) =>
        from thread in after
        let earlier = before.GetValueOrDefault(thread.Key)?.CpuSeconds ?? 0
        group thread.Value.CpuSeconds - earlier by thread.Value.Name into used
        select new ThreadCost(used.Key, used.Count(static seconds => seconds > 0), used.Sum() * 1e6 / operations);
}
