using System.Collections.Concurrent;
using System.Net;

namespace Kv.Gateway.Http2;

/// <summary>The server's account for unread responses, and for large requests until their calls end.</summary>
/// <remarks>
/// When the limit is reached, a client that holds much memory must wait for further responses, and is refused after <see cref="WaitTimeout"/>. A client that
/// reads almost nothing for <see cref="MaxStall"/> is disconnected. Clients that read their responses are not affected. Thread-safe.
/// <para>Every connection may hold its <see cref="Share"/> and one more response, so many connections together can exceed the limit. <see cref="Excess"/>
/// bounds that, and the connections that hold the most are closed first.</para>
/// </remarks>
internal abstract class ResponseMemory
{
    /// <summary>Bytes that any connection may hold, however little memory is left.</summary>
    public const int Share = 256 * 1024;

    /// <summary>Bytes added for each waiting response, for the memory of its stream.</summary>
    public const int StreamBytes = 1024;

    /// <summary>Longest wait for free memory.</summary>
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Longest time that a client may go without reading enough: see <see cref="ClientMemory"/>.</summary>
    public static readonly TimeSpan MaxStall = TimeSpan.FromSeconds(30);

    private UploadQueue? _uploads;
    private long _smallWaits;

    /// <summary>The present limit in bytes.</summary>
    public abstract long Limit { get; }

    /// <summary>The large requests of all connections.</summary>
    public UploadQueue Uploads => _uploads ?? LazyInitializer.EnsureInitialized(ref _uploads, () => new UploadQueue(this));

    /// <summary>The connections that hold more than their <see cref="Share"/>.</summary>
    public ConcurrentDictionary<ClientMemory, bool> LargeHolders { get; } = [];

    /// <summary>How often a connection had to wait although it was within its <see cref="Share"/>.</summary>
    public long SmallWaits => Volatile.Read(ref _smallWaits);

    /// <summary>Bytes that are held.</summary>
    public abstract long Held { get; }

    /// <summary>Whether the limit is reached.</summary>
    public bool IsFull => Held >= Limit;

    /// <summary>The bytes above the limit at which a connection that takes more is closed. From half of it on, stalls are tolerated only briefly.</summary>
    public abstract long Excess { get; }

    /// <summary>Whether uncounted memory has used up the rest. Unread responses may hold it: they keep the keys that the store has dropped.</summary>
    public virtual bool IsExhausted => false;

    /// <summary>Whether so little of the limit is used, even with these bytes, that saving memory is not worth a copy.</summary>
    public bool IsPlentiful(long bytes) => Held + bytes < Limit / 8;

    /// <summary>Adds to <see cref="SmallWaits"/>.</summary>
    public void CountSmallWait() => Interlocked.Increment(ref _smallWaits);

    /// <summary>Accounts for held bytes; a negative number releases them.</summary>
    public abstract void Hold(long bytes);

    public abstract void ReportRefusal(EndPoint? client);

    public abstract void ReportEviction(EndPoint? client);
}
