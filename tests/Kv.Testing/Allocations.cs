namespace Kv.Testing;

/// <summary>Measures the bytes that code allocates on the current thread.</summary>
internal static class Allocations
{
    private const int Runs = 3;

    /// <summary>Runs an action several times, and returns the fewest bytes of one run.</summary>
    /// <remarks>The runtime occasionally adds a few kilobytes to the thread's count, when it compiles a method or another thread starts a collection.</remarks>
    public static long Of(Action action)
    {
        var least = long.MaxValue;
        for (var run = 0; run < Runs; run++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            action();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return least;
    }
}
