using Kv.Actors.Model;

namespace Kv.Actors.Overload;

/// <summary>Bounds the requests of one kind that are in progress. Thread-safe.</summary>
internal interface IWindow
{
    /// <summary>Called after room may have become free, without a lock.</summary>
    Action? Freed { set; }

    /// <summary>The number of requests in progress that count against the limit of the queue.</summary>
    long Requests { get; }

    /// <summary>Whether another request may start. It takes no lock.</summary>
    bool HasRoom(bool isLarge);

    /// <summary>Called regularly while requests wait.</summary>
    /// <param name="elapsed">The time since the previous call, or since the first request began to wait.</param>
    /// <param name="isCpuBusy">Whether threads have had to wait for a processor.</param>
    /// <returns>The resource that the requests in progress are waiting for.</returns>
    Shortage Check(MonotonicTime now, TimeSpan elapsed, bool isCpuBusy);
}
