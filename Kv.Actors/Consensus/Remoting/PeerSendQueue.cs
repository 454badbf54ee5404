using Kv.Actors.Peers;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Remoting;

/// <summary>A bounded queue of encoded messages, in blocks of whole messages that are written at once. Not thread-safe.</summary>
/// <remarks>Blocks hold <see cref="ChecksummedFrame"/>s whose checksums are not written yet, because these depend on the stream that sends them.</remarks>
/// <param name="maxBytes">The queue's capacity in bytes; a single larger message is also accepted.</param>
/// <param name="blockBytes">Smallest size of a block.</param>
internal sealed class PeerSendQueue(long maxBytes, int blockBytes)
{
    private readonly Queue<Block> _blocks = new();
    private Block? _last;

    /// <summary>Number of bytes queued.</summary>
    public long Bytes { get; private set; }

    /// <summary>Adds a message.</summary>
    /// <returns>False if the queue is full. All queued messages are then dropped, as is this one.</returns>
    public bool TryAdd(PeerMessage message)
    {
        var encoder = new PeerEncoder(message);
        if (!TryAdd(encoder.Size, out var destination))
        {
            Clear();
            return false;
        }

        try
        {
            encoder.Write(destination);
            return true;
        }
        catch
        {
            Clear();                                           // the rest of the frame has another user's bytes, and would get a valid checksum
            throw;
        }
    }

    /// <summary>Reserves space for a message of a known length, which the caller writes into <paramref name="destination"/>.</summary>
    /// <returns>False if the queue is full.</returns>
    public bool TryAdd(int length, out Span<byte> destination)
    {
        var size = ChecksummedFrame.HeadBytes + length;
        if (Bytes > 0 && Bytes + size > maxBytes)
        {
            destination = default;
            return false;
        }

        destination = Room(size);
        ChecksummedFrame.WriteLength(destination, length);
        destination = destination[ChecksummedFrame.HeadBytes..];
        return true;
    }

    /// <summary>Adds an empty frame as a keep-alive, which the receiver skips.</summary>
    public void AddEmpty() => ChecksummedFrame.WriteLength(Room(ChecksummedFrame.HeadBytes), 0);

    /// <summary>Takes the bytes to write next; the caller returns their array to the <see cref="Pool"/>.</summary>
    public bool TryTake(out ArraySegment<byte> bytes)
    {
        if (!_blocks.TryDequeue(out var block))
        {
            bytes = default;
            return false;
        }

        if (block == _last)
        {
            _last = null;
        }

        Bytes -= block.Count;
        bytes = new ArraySegment<byte>(block.Array, 0, block.Count);
        return true;
    }

    /// <summary>Drops everything.</summary>
    public void Clear()
    {
        while (TryTake(out var bytes))
        {
            Pool.Return(bytes.Array!);
        }
    }

    private Span<byte> Room(int size)
    {
        if (_last is null || _last.Array.Length - _last.Count < size)
        {
            var block = new Block(Pool.Rent<byte>(Math.Max(size, blockBytes)));
            _blocks.Enqueue(block);
            _last = block;
        }

        var room = _last.Array.AsSpan(_last.Count, size);
        _last.Count += size;
        Bytes += size;
        return room;
    }

    private sealed class Block(byte[] array)
    {
        public byte[] Array { get; } = array;

        public int Count { get; set; }
    }
}
