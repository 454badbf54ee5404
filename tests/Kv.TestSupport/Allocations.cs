namespace Kv.Testing;

/// <summary>Measures the bytes that code allocates on the current thread.</summary>
internal static class Allocations
{
    private const int Runs = 3;

    /// <summary>Runs an action several times, and returns the fewest bytes of one run.</summary>
    /// <remarks>The runtime occasionally adds a few kilobytes to the thread's count, when it compiles a method or another thread starts a collection.</remarks>
    public static long Of(Action action) => Enumerable.Range(0, Runs).Min(_ => OfOneRun(action));

    /// <summary>Like <see cref="Of"/>, for an action whose first run may fill a cache.</summary>
    /// <param name="prepare">Gets the number of the run, and returns the action on a new state.</param>
    public static async Task<long> OfFirstRunAsync(Func<int, Task<Action>> prepare)
    {
        var least = long.MaxValue;
        for (var run = 0; run < Runs; run++)
        {
            var action = await prepare(run);
            least = Math.Min(least, OfOneRun(action));
        }

        return least;
    }

    private static long OfOneRun(Action action)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
