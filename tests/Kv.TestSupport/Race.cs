using System.Diagnostics;

namespace Kv.Testing;

/// <summary>Runs two actions at the same moment on two threads, many times, for races that no script can produce, such as a reordered store and load.</summary>
/// <remarks>
/// The threads meet at a spinning barrier before each round. On a busy machine they may rarely run at the same time, so after a while they stop waiting for
/// each other. The test is then less sensitive, but not slow.
/// </remarks>
internal static class Race
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    /// <summary>Creates a state for each round, and passes it to both actions.</summary>
    /// <returns>The states, for the test to check.</returns>
    public static async Task<T[]> RunAsync<T>(int rounds, Func<T> create, Action<T> first, Action<T> second)
    {
        var states = Enumerable.Range(0, rounds).Select(_ => create()).ToArray();
        var arrivals = new int[rounds];
        using var started = new Barrier(2);
        await Task.WhenAll(Start(first, delayShift: 0), Start(second, delayShift: 4));
        return states;

        Task Start(Action<T> action, int delayShift) =>
            Task.Factory.StartNew(() => Run(action, delayShift), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        void Run(Action<T> action, int delayShift)
        {
            started.SignalAndWait();
            var began = Stopwatch.GetTimestamp();
            for (var round = 0; round < rounds; round++)
            {
                Meet(ref arrivals[round], began);
                Thread.SpinWait((round >> delayShift) % 16);   // each pair of delays occurs in 256 rounds
                action(states[round]);
            }
        }
    }

    private static void Meet(ref int arrivals, long began)
    {
        Interlocked.Increment(ref arrivals);
        while (Volatile.Read(ref arrivals) < 2 && Stopwatch.GetElapsedTime(began) < _patience)
        {
            Thread.SpinWait(1);
        }
    }
}
