namespace Kv.Actors.Mvcc;

/// <summary>Sizes of a store, kept up to date by every change.</summary>
/// <param name="Keys">Live keys now.</param>
/// <param name="Records">Versions and tombstones held.</param>
/// <param name="RecordBytes">Size of these records in a bbolt leaf: element header, record key and message.</param>
public readonly record struct MvccStats(long Keys, long Records, long RecordBytes)
{
    private const long PageBytes = 4096;
    private const long EmptyPages = 5;      // two metas, freelist, the root with the small buckets in it, and one more
    private const long MaxFreePages = 20;
    private const long LeaseBytes = 72;     // so that 1 MiB holds about 12,500 leases, as in etcd

    /// <summary>Approximate size in bytes, in whole pages, of a bbolt file of this state.</summary>
    /// <remarks>
    /// Each bbolt commit writes the changed pages to new locations and frees the old ones for the next commit, so half of a small file is free pages.
    /// <code>
    ///  records    nothing  4 KiB  4 × 4 KiB  1 MiB
    ///  pages            5      7         13    297      etcd 3.5: 5, 7, 16
    /// </code></remarks>
    public long SizeBytes => SizeOf(RecordBytes);

    /// <summary>The part of <see cref="RecordBytes"/> taken by persisted events and snapshots, which have their own quota.</summary>
    public long EventBytes { get; init; }

    /// <summary>Approximate size without persisted events and snapshots, which counts against the store's quota.</summary>
    public long SizeBytesWithoutEvents => SizeOf(RecordBytes - EventBytes);

    /// <summary>Approximate number of bytes in <see cref="SizeBytes"/> that are data: all of them, as there is nothing to defragment.</summary>
    public long SizeInUseBytes => SizeBytes;

    /// <summary>The number of leases, which count in all sizes except <see cref="RecordBytes"/>.</summary>
    internal long Leases { get; init; }

    /// <summary>The memory of all keys and versions, as <see cref="KeyMemory"/> estimates it.</summary>
    internal long KeyMemoryBytes { get; init; }

    /// <summary>The part of <see cref="KeyMemoryBytes"/> taken by deleted keys of which a compaction has left only the tombstone.</summary>
    internal long LoneTombstoneBytes { get; init; }

    /// <summary>The part of <see cref="KeyMemoryBytes"/> that the other deleted keys have grown by.</summary>
    internal long DeletionBytes { get; init; }

    /// <summary>Returns the <see cref="RecordBytes"/> that fit into a size.</summary>
    internal static long RecordBytesWithin(long sizeBytes) => Math.Max(0, sizeBytes - ((EmptyPages + MaxFreePages) * PageBytes)) / 17 * 16;

    private long SizeOf(long recordBytes)
    {
        var bytes = recordBytes + (Leases * LeaseBytes);
        var pages = (bytes + (bytes >> 4)) / PageBytes;
        return (EmptyPages + pages + Math.Min(pages, MaxFreePages)) * PageBytes;
    }
}
