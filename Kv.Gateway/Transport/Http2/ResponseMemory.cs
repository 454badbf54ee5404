namespace Kv.Gateway.Http2;

/// <summary>The memory that responses hold until they are read, and large requests until their calls end, counted against one limit for the process.</summary>
/// <remarks>
/// When it is used up, a client that holds much of it has to wait for further answers, and is refused after <see cref="WaitTimeout"/>; one that reads next to
/// nothing for <see cref="MaxStall"/> is disconnected. Whoever reads what was asked for goes on as before. Thread-safe.
/// </remarks>
/// <param name="limit">Bytes from which on it is used up.</param>
internal sealed class ResponseMemory(Func<long> limit)
{
    /// <summary>Bytes that any connection may hold, however little memory is left.</summary>
    public const int Share = 256 * 1024;

    /// <summary>Bytes that each waiting answer counts with beside its own: the memory of its stream.</summary>
    public const int StreamBytes = 1024;

    /// <summary>Longest wait for room.</summary>
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Longest time without reading a fair part: see <see cref="ClientMemory"/>.</summary>
    public static readonly TimeSpan MaxStall = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);
    private long _held;

    /// <summary>Bytes that are held.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>Whether it is used up.</summary>
    public bool IsFull => Held >= limit();

    /// <summary>Waits until a client is no longer behind, for at most <see cref="WaitTimeout"/>.</summary>
    /// <returns>Whether it may have its answer now.</returns>
    public static async Task<bool> WaitAsync(Func<bool> isBehind, TimeProvider clock)
    {
        var began = clock.GetTimestamp();
        while (isBehind())
        {
            if (clock.GetElapsedTime(began) >= WaitTimeout)
            {
                return false;
            }

            await Task.Delay(_pause, clock).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Counts bytes that are held from now on, or, when negative, no longer.</summary>
    public void Hold(long bytes) => Interlocked.Add(ref _held, bytes);
}
