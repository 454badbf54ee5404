using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Http2;

/// <summary>Wraps the shared array pool. It keeps dozens of each size, so a small process leaves large ones to the garbage collector.</summary>
internal static class PooledArrays
{
    private const int AlwaysKeptBytes = 64 * 1024, HeapPart = 3072;

    private static readonly long _largestKept = Math.Max(AlwaysKeptBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / HeapPart);

    /// <summary>Rents an array. One that the pool would not keep is not rounded up to a power of two.</summary>
    public static byte[] Rent(int length) => length <= _largestKept ? Pool.Rent<byte>(length) : LargeArrays.Allocate(length);

    public static void Return(byte[] array)
    {
        if (array.Length <= _largestKept)
        {
            Pool.Return(array);
        }
    }
}
