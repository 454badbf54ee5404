using System.Globalization;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Estimates the memory of keys and their versions, without the values.</summary>
/// <remarks>Unlike the size of the heap, the estimate is the same after a restart and on every member.</remarks>
internal static class KeyMemory
{
    /// <summary>A version, the header of its key's array, and its places in the tree and the history.</summary>
    private const int VersionBytes = 150;

    /// <summary>The second object of a version with a lease, and its place among the lease's keys.</summary>
    private const int LeasedBytes = 96;

    /// <summary>The memory of a decoded JSON record, as a multiple of its size.</summary>
    private const int DecodedFactor = 3;

    /// <summary>The key counts for each version, because versions share it only once a checkpoint is completely loaded.</summary>
    /// <remarks>
    /// A tombstone counts three quarters. A compaction keeps those of the newest revision, so a full store would otherwise stay full after a delete.
    /// </remarks>
    public static long Of(KeyVersion record)
    {
        long bytes = VersionBytes + record.Key.Length + (record.Lease.IsNone ? 0 : LeasedBytes);
        bytes += IsDecoded(record.Key) ? (long)record.ValueLength * DecodedFactor : 0;
        return record.IsTombstone ? bytes - (bytes / 4) : bytes;
    }

    /// <summary>Tells the operator that the keys have reached their limit, and what to do.</summary>
    public static string DescribeFull(in MvccStats stats, long limit) => string.Create(
        CultureInfo.InvariantCulture,
        $"the keys do not fit into memory: {stats.Records} versions of {stats.Keys} keys take {stats.KeyMemoryBytes} of {limit} bytes "
        + $"(kv.store.key-memory-bytes); delete keys and compact, or give the member more memory, then disarm the NOSPACE alarm");

    /// <summary>Whether Consul's adapter keeps the key's value in memory as an object.</summary>
    private static bool IsDecoded(ReadOnlySpan<byte> key) => key.StartsWith("consul/"u8)
        && (key.StartsWith("consul/node/"u8) || key.StartsWith("consul/service/"u8)
            || key.StartsWith("consul/state/"u8) || key.StartsWith("consul/session/"u8));
}
