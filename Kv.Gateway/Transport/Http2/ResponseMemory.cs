using System.Net;

namespace Kv.Gateway.Http2;

/// <summary>Accounts for the memory of unread responses, and of large requests until their calls end, against one limit for the process.</summary>
/// <remarks>
/// When the limit is reached, a client that holds much memory must wait for further responses, and is refused after <see cref="WaitTimeout"/>. A client that
/// reads almost nothing for <see cref="MaxStall"/> is disconnected. Clients that read their responses are not affected. Thread-safe.
/// <para>Every connection may hold its <see cref="Share"/> and one more response, so many connections together can exceed the limit. <see cref="Excess"/>
/// bounds that.</para>
/// </remarks>
/// <param name="limit">Returns the limit in bytes.</param>
internal sealed class ResponseMemory(Func<long> limit)
{
    /// <summary>Bytes that any connection may hold, however little memory is left.</summary>
    public const int Share = 256 * 1024;

    /// <summary>Bytes added for each waiting response, for the memory of its stream.</summary>
    public const int StreamBytes = 1024;

    /// <summary>Longest wait for free memory.</summary>
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Longest time that a client may go without reading enough: see <see cref="ClientMemory"/>.</summary>
    public static readonly TimeSpan MaxStall = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);
    private long _held;
    private UploadQueue? _uploads;

    /// <summary>The present limit in bytes.</summary>
    public long Limit => limit();

    /// <summary>The large requests of all connections.</summary>
    public UploadQueue Uploads => _uploads ?? LazyInitializer.EnsureInitialized(ref _uploads, () => new UploadQueue(this));

    /// <summary>Bytes that are held.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>Whether the limit is reached.</summary>
    public bool IsFull => Held >= limit();

    /// <summary>The bytes above the limit at which a connection that takes more is closed. From half of it on, stalls are tolerated only briefly.</summary>
    public long Excess => FindExcess();

    /// <summary>Returns <see cref="Excess"/>.</summary>
    public Func<long> FindExcess { get; init; } = static () => long.MaxValue;

    /// <summary>Called with the address of each client that is disconnected at <see cref="Excess"/>.</summary>
    public Action<EndPoint?>? Evicted { get; init; }

    /// <summary>Called with the address of each client whose request is refused for lack of memory.</summary>
    public Action<EndPoint?>? Refused { get; init; }

    /// <summary>The bytes held above the limit; negative below it.</summary>
    public long AboveLimit => Held - limit();

    /// <summary>Waits until a client is no longer behind, for at most <see cref="WaitTimeout"/>.</summary>
    /// <returns>False if the wait timed out.</returns>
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

    /// <summary>Accounts for held bytes; a negative number releases them.</summary>
    public void Hold(long bytes) => Interlocked.Add(ref _held, bytes);
}
