using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Extensions;

/// <summary>Chooses the extension to stop when the process is low on memory: the extension that has allocated the most.</summary>
/// <remarks>
/// .NET does not report which code retains an object. But an extension can only retain what it has allocated, so the largest allocator is the most likely
/// cause, and stopping it frees what it retained. No extension is stopped until a full collection has shown that the memory is not just garbage.
/// </remarks>
/// <param name="limit">The size of the live objects, in bytes, at which memory counts as low.</param>
internal sealed class MemoryGuard(long limit, MemoryGuard.Heap heap)
{
    /// <summary>The limit, as a share of the memory available to the process.</summary>
    private const double Share = 0.75;

    /// <summary>
    /// Divisor of the limit. An extension must have allocated this fraction to be stopped, and a heap that passed a check must grow by it to be checked again.
    /// </summary>
    private const int SmallestPart = 8;

    private long? _asked;
    private long _inOrder;

    /// <summary>Creates a guard of this process's heap.</summary>
    public static MemoryGuard OfProcess() => new(
        (long)(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes * Share),
        new Heap(static () => GC.GetTotalMemory(forceFullCollection: false), FullCollection.FindLast, FullCollection.Begin));

    /// <summary>Checks whether memory is low. Call it about once a second.</summary>
    /// <typeparam name="T">The type that represents an extension.</typeparam>
    /// <param name="extensions">The running extensions, with the bytes that each has allocated since it started.</param>
    /// <returns>The extension to stop; null if there is enough memory, or none has allocated much.</returns>
    public T? Check<T>(IEnumerable<(T Extension, long Allocated)> extensions)
        where T : class
    {
        var (largestAllocator, allocated) = extensions.DefaultIfEmpty().MaxBy(static extension => extension.Allocated);
        if (allocated < limit / SmallestPart)
        {
            _asked = null;
            return null;
        }

        if (_asked is not { } asked)
        {
            if (heap.Used() >= Math.Max(limit, _inOrder + (limit / SmallestPart)))
            {
                _asked = heap.LastCollection().Number;
                heap.Collect();
            }

            return null;
        }

        var (number, live) = heap.LastCollection();
        if (number == asked)
        {
            return null;                                       // the collection is still running
        }

        (_asked, _inOrder) = (null, live < limit ? live : 0);
        return live < limit ? null : largestAllocator;
    }

    /// <summary>A garbage-collected heap.</summary>
    /// <param name="Used">Returns its size in bytes, garbage included.</param>
    /// <param name="LastCollection">Returns the index of the last full collection, and the bytes that were live after it.</param>
    /// <param name="Collect">Begins a full collection.</param>
    internal sealed record Heap(Func<long> Used, Func<(long Number, long Live)> LastCollection, Action Collect);
}
