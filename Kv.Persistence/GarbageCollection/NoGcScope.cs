using System.Runtime;

namespace Kv.Persistence.GarbageCollection;

/// <summary>
/// Suspends garbage collection (a no-GC region) while a checkpoint or snapshot is loaded: everything read stays alive, so
/// collections would be wasted.
/// </summary>
/// <remarks>
/// This helps a process that has just started and has a small heap, because entering the region runs one collection. Loading 200,000 records of 256 bytes took
/// 327 to 609 ms instead of 626 to 779 ms. The region's budget is bounded; a load that exceeds it continues with normal collections.
/// </remarks>
public sealed class NoGcScope : IDisposable
{
    private const long MinBytes = 4 << 20, SmallHeap = 64 << 20, MaxBytes = 512 << 20;
    private const int HeapPerFile = 3;                         // small records take more in memory than in the file
    private const int ShareOfMemory = 4;
    private static int _inUse;
    private bool _holds;

    private NoGcScope(bool holds) => _holds = holds;

    /// <summary>Whether garbage collection is suspended by this scope.</summary>
    public bool IsActive => _holds && GCSettings.LatencyMode == GCLatencyMode.NoGCRegion;

    /// <summary>
    /// Suspends garbage collection if the file is large enough and nothing else in the process has done so; otherwise the scope has
    /// no effect.
    /// </summary>
    /// <param name="fileBytes">Bytes of the file to be loaded.</param>
    /// <returns>To be disposed of after the load.</returns>
    public static NoGcScope Begin(long fileBytes)
    {
        if (fileBytes < MinBytes || GC.GetTotalMemory(forceFullCollection: false) > SmallHeap || Interlocked.CompareExchange(ref _inUse, 1, 0) != 0)
        {
            return new NoGcScope(holds: false);
        }

        var bytes = Math.Min(Math.Min(fileBytes * HeapPerFile, MaxBytes), GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / ShareOfMemory);
        var holds = bytes >= MinBytes && GCSettings.LatencyMode != GCLatencyMode.NoGCRegion && TryStart(bytes);
        if (!holds)
        {
            Volatile.Write(ref _inUse, 0);
        }

        return new NoGcScope(holds);
    }

    private static bool TryStart(long bytes)
    {
        try
        {
            return GC.TryStartNoGCRegion(bytes);
        }
        catch (ArgumentOutOfRangeException)
        {
            return false;                                      // more than this collector's settings allow
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_holds)
        {
            return;
        }
        // Some thread allocated more than the budget, so the runtime has ended the region itself. It can do so at any moment.
        if (IsActive)
        {
            try
            {
                GC.EndNoGCRegion();
            }
            catch (InvalidOperationException)
            {
                _holds = false;
            }
        }

        _holds = false;
        Volatile.Write(ref _inUse, 0);
    }
}
