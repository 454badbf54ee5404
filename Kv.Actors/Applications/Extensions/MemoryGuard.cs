using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Extensions;

/// <summary>Chooses the extension to stop when a full collection shows that the process is low on memory.</summary>
/// <remarks>.NET does not report which code retains an object. But an extension retains only what it has allocated, so the largest allocator stops.</remarks>
/// <param name="limit">The size of the live objects, in bytes, at which memory counts as low.</param>
/// <param name="usedBytes">Returns the size of the heap, with its garbage.</param>
/// <param name="lastCollection">Returns the index of the last full collection, and the bytes that it found alive.</param>
/// <param name="collect">Begins a full collection.</param>
internal sealed class MemoryGuard(long limit, Func<long> usedBytes, Func<(long Number, long LiveBytes)> lastCollection, Action collect)
{
    /// <summary>An extension must have allocated this part of the limit to be stopped. A heap that has passed must grow as much for the next check.</summary>
    private const int SmallestPart = 8;

    private long? _asked;                                      // the last collection before the one that is awaited
    private long _passedBytes;

    /// <summary>Creates a guard that allows three quarters of this process's heap.</summary>
    public static MemoryGuard OfProcess() => new(
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 * 3, static () => GC.GetTotalMemory(false), FullCollection.FindLast, FullCollection.Begin);

    /// <summary>Returns the extension to stop; null if there is enough memory, or none has allocated much. Call it about once a second.</summary>
    /// <param name="extensions">The running extensions, with the bytes that each has allocated since it started.</param>
    public T? Check<T>(IEnumerable<(T Extension, long Allocated)> extensions)
        where T : class
    {
        var (largestAllocator, allocated) = extensions.DefaultIfEmpty().MaxBy(static extension => extension.Allocated);
        if (allocated < limit / SmallestPart)
        {
            _asked = null;
            return null;
        }

        var (number, liveBytes) = lastCollection();
        if (_asked < number)
        {
            _asked = null;
            _passedBytes = liveBytes < limit ? liveBytes : 0;
            return liveBytes < limit ? null : largestAllocator;
        }

        if (_asked is null && usedBytes() >= Math.Max(limit, _passedBytes + (limit / SmallestPart)))
        {
            _asked = number;
            collect();
        }

        return null;
    }
}
