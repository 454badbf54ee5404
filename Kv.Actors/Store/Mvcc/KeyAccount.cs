using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The bytes of all stored records in some key ranges, history included. The store's writer updates it, and any thread may read it.</summary>
internal sealed class KeyAccount(IReadOnlyList<KeyRange> ranges)
{
    private long _bytes;
    private long _memoryBytes;

    public IReadOnlyList<KeyRange> Ranges => ranges;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The part of <see cref="MvccStats.KeyMemoryBytes"/> that is in the ranges.</summary>
    public long MemoryBytes => Volatile.Read(ref _memoryBytes);

    public void Add(long bytes, long memoryBytes)
    {
        Volatile.Write(ref _bytes, _bytes + bytes);
        Volatile.Write(ref _memoryBytes, _memoryBytes + memoryBytes);
    }
}
