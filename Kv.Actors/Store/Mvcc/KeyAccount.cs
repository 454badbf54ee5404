using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The bytes of all stored records in some key ranges, history included. The store's writer updates it, and any thread may read it.</summary>
internal sealed class KeyAccount(IReadOnlyList<KeyRange> ranges)
{
    private long _bytes;

    public IReadOnlyList<KeyRange> Ranges => ranges;

    public long Bytes => Volatile.Read(ref _bytes);

    public void Add(long bytes) => Volatile.Write(ref _bytes, _bytes + bytes);
}
