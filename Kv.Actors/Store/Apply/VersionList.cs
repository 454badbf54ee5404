using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Apply;

/// <summary>The keys that one operation of a transaction returns. Their values are not read yet.</summary>
/// <param name="Kvs">At least one.</param>
/// <param name="KeysOnly">Leave values out.</param>
internal sealed record VersionList(KeyVersion[] Kvs, bool KeysOnly)
{
    /// <summary>The encoded size, with a tag and a length for each key.</summary>
    public long Bytes { get; } = SizeOf(Kvs, KeysOnly);

    /// <summary>Returns the encoded size of versions without reading their values.</summary>
    public static long SizeOf(ReadOnlySpan<KeyVersion> kvs, bool keysOnly)
    {
        var bytes = 0L;
        foreach (var kv in kvs)
        {
            bytes += KvWire.KeyValueFieldSize(kv, keysOnly);
        }

        return bytes;
    }

    /// <summary>Returns the bytes of the objects that a read has created for packed versions.</summary>
    public static long CopiesIn(ReadOnlySpan<KeyVersion> kvs)
    {
        var bytes = 0L;
        foreach (var kv in kvs)
        {
            bytes += kv.IsPacked ? KeyMemory.ObjectBytes : 0;
        }

        return bytes;
    }

    /// <summary>Returns the bytes of keys and values that versions keep in memory once the store has dropped them.</summary>
    public static long MemoryOf(ReadOnlySpan<KeyVersion> kvs)
    {
        var bytes = 0L;
        foreach (var kv in kvs)
        {
            bytes += kv.Key.Length + (kv.InFile is null ? kv.ValueLength : 0);
        }

        return bytes;
    }
}
