namespace Kv.Load.Capacity.Loads;

/// <summary>Runs numbered calls, several at a time.</summary>
internal static class Concurrently
{
    /// <summary>After a failure it starts no further call, waits for the others, and throws the first exception.</summary>
    public static Task ForAsync(int from, int to, int atOnce, Func<int, Task> call) =>
        Parallel.ForAsync(from, to, new ParallelOptions { MaxDegreeOfParallelism = atOnce }, (number, _) => new ValueTask(call(number)));
}
