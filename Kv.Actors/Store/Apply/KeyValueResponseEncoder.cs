using System.Buffers;
using Kv.Actors.Model;

namespace Kv.Actors.Apply;

/// <summary>A response that is written straight from the store's versions, without a message object for each key.</summary>
/// <remarks>Values in files are read only when they are written, because a response may be larger than memory.</remarks>
/// <param name="kvTag">The tag of the keys' field.</param>
/// <param name="keysOnly">Leave values out.</param>
public abstract class KeyValueResponseEncoder(byte kvTag, bool keysOnly)
{
    private const int MaxHeadBytes = 64;
    private const int MaxTailBytes = 64;
    private long _size = -1;

    /// <summary>The versions that are written.</summary>
    public abstract ReadOnlySpan<KeyVersion> Kvs { get; }

    /// <summary>
    /// Counts the bytes that only this response may keep in memory, because the store can drop them before it is written. O(keys) if there can be any.
    /// </summary>
    public virtual long CountOwnBytes() => 0;

    /// <summary>Bytes of the fields before the keys; at most 64.</summary>
    protected abstract int HeadSize { get; }

    /// <summary>Bytes of the fields after the keys; at most 64.</summary>
    protected virtual int TailSize => 0;

    /// <summary>Bytes of the message. O(keys) the first time.</summary>
    public long Size()
    {
        if (_size >= 0)
        {
            return _size;
        }

        return _size = HeadSize + VersionList.SizeOf(Kvs, keysOnly) + TailSize;
    }

    /// <summary>Writes the message, <see cref="Size"/> bytes, into <paramref name="output"/>.</summary>
    public void WriteTo(IBufferWriter<byte> output)
    {
        var from = 0;
        WritePart(output, ref from, int.MaxValue);
    }

    /// <summary>Writes a part of the message: keys from number <paramref name="from"/> on until <paramref name="enough"/> bytes are written.</summary>
    /// <param name="output">The destination.</param>
    /// <param name="from">Index of the part's first key, 0 at first. Set to that of the next part, or to the number of keys after the last part.</param>
    /// <param name="enough">About how many bytes are wanted. The part ends with a whole key.</param>
    /// <returns>How many bytes were written.</returns>
    public int WritePart(IBufferWriter<byte> output, ref int from, int enough)
    {
        ArgumentNullException.ThrowIfNull(output);
        var written = 0;
        if (from == 0)
        {
            written = WriteHead(output.GetSpan(MaxHeadBytes));
            output.Advance(written);
        }

        var kvs = Kvs;
        for (; from < kvs.Length && written < enough; from++)
        {
            var target = output.GetSpan(KvWire.KeyValueFieldSize(kvs[from], keysOnly));
            var bytes = KvWire.WriteKeyValueField(target, kvTag, kvs[from], keysOnly);
            output.Advance(bytes);
            written += bytes;
        }

        if (from == kvs.Length)
        {
            var tail = WriteTail(output.GetSpan(MaxTailBytes));
            output.Advance(tail);
            written += tail;
        }

        return written;
    }

    /// <summary>Writes the message into <paramref name="target"/>, which has room for <see cref="Size"/> bytes. Returns the size.</summary>
    public int WriteTo(Span<byte> target)
    {
        var at = WriteHead(target);
        foreach (var kv in Kvs)
        {
            at += KvWire.WriteKeyValueField(target[at..], kvTag, kv, keysOnly);
        }

        return at + WriteTail(target[at..]);
    }

    /// <summary>Writes the fields before the keys and returns their size.</summary>
    protected abstract int WriteHead(Span<byte> target);

    /// <summary>Writes the fields after the keys and returns their size.</summary>
    protected virtual int WriteTail(Span<byte> target) => 0;
}
