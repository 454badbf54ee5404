using System.Buffers;

namespace Kv.Gateway.Http2;

/// <summary>Returns arrays to the shared pool. It keeps dozens of each size, so a small process leaves large ones to the garbage collector.</summary>
internal static class PooledArrays
{
    private const int AlwaysKeptBytes = 64 * 1024, HeapPart = 3072;

    private static readonly long _largestKept = Math.Max(AlwaysKeptBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / HeapPart);

    public static void Return(byte[] array)
    {
        if (array.Length <= _largestKept)
        {
            ArrayPool<byte>.Shared.Return(array);
        }
    }
}
