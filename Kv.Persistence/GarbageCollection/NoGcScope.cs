using System.Runtime;

namespace Kv.Persistence.GarbageCollection;

/// <summary>Suspends garbage collection while a checkpoint or snapshot is loaded. All that is read stays alive, so collections would be wasted.</summary>
/// <remarks>It applies only to a small heap, because it begins with a collection. A load that exceeds its budget continues with normal collections.</remarks>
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

    /// <summary>Suspends garbage collection in the server, if the file is large enough and nothing else in the process has done so.</summary>
    /// <param name="fileBytes">Bytes of the file to be loaded.</param>
    /// <returns>To be disposed of after the load.</returns>
    public static NoGcScope Begin(long fileBytes)
    {
        var bytes = Math.Min(Math.Min(fileBytes * HeapPerFile, MaxBytes), GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / ShareOfMemory);
        var isWorthwhile = Math.Min(fileBytes, bytes) >= MinBytes && GC.GetTotalMemory(forceFullCollection: false) <= SmallHeap;
        if (!ProcessOwner.IsServer || !isWorthwhile || Interlocked.Exchange(ref _inUse, 1) != 0)
        {
            return new NoGcScope(holds: false);
        }

        var holds = GCSettings.LatencyMode != GCLatencyMode.NoGCRegion && TryStart(bytes);
        Volatile.Write(ref _inUse, holds ? 1 : 0);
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
