using System.Buffers;

namespace Kv.Gateway.Http2;

/// <summary>Wraps the shared array pool. It keeps dozens of each size, so a small process leaves large ones to the garbage collector.</summary>
internal static class PooledArrays
{
    private const int AlwaysKeptBytes = 64 * 1024, HeapPart = 3072;

    private static readonly long _largestKept = Math.Max(AlwaysKeptBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / HeapPart);

    /// <summary>Rents an array. One that the pool would not keep is not rounded up to a power of two.</summary>
    public static byte[] Rent(int length)
    {
        if (length <= _largestKept)
        {
            return ArrayPool<byte>.Shared.Rent(length);
        }

        try
        {
            return GC.AllocateUninitializedArray<byte>(length);
        }
        catch (OutOfMemoryException)
        {
            // Under a heap limit, the free regions of small objects serve a large one only after this collection.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            return GC.AllocateUninitializedArray<byte>(length);
        }
    }

    public static void Return(byte[] array)
    {
        if (array.Length <= _largestKept)
        {
            ArrayPool<byte>.Shared.Return(array);
        }
    }
}
