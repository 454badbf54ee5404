using System.Buffers;
using System.Runtime.InteropServices;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Model;

/// <summary>Memory for requests on their way through the log, in arrays of up to a megabyte. The store keeps each value in place there.</summary>
/// <remarks>
/// <code>
///  array      [ put a = value ][ put b = value ][ txn: c = value, d = value ][        ]
///                       ▲                ▲                  ▲          ▲
///  versions             a                b                  c          d       keep the array
///  log              entry            entry              entry                  release it when the log is compacted
/// </code>
/// A request in its own array would reach the old generation, and leave a gap among the keys when it is freed. Thread-safe; memory is never reused.
/// </remarks>
internal sealed class RequestMemory
{
    /// <summary>The smallest value that is worth keeping in place. A smaller one is copied, so that the rest of its request can be freed.</summary>
    internal const int MinValueBytes = 128;

    private const int FirstArrayBytes = 16 * 1024;
    private static readonly bool _pins = !MemoryBudget.OfProcess.IsSmall;

    private readonly Lock _gate = new();
    private Block _current = new([]);

    /// <summary>Reserves memory, which the caller fills before sharing it.</summary>
    internal Memory<byte> Reserve(int bytes)
    {
        if (bytes >= ValueSegments.LargeValueBytes)
        {
            return Allocate(bytes).Memory;
        }

        while (true)
        {
            var block = Volatile.Read(ref _current);
            if (block.TryReserve(bytes, out var memory))
            {
                return memory;
            }

            lock (_gate)
            {
                if (_current == block)
                {
                    var next = Math.Clamp(block.Bytes.Length * 2, FirstArrayBytes, ValueSegments.SegmentBytes);
                    Volatile.Write(ref _current, Allocate(Math.Max(next, bytes)));
                }
            }
        }
    }

    /// <summary>Finds the location of bytes that are in such memory.</summary>
    /// <returns>False for bytes from elsewhere, whose array may have another owner.</returns>
    internal static bool TryFind(ReadOnlyMemory<byte> bytes, out ValuePlace place)
    {
        if (MemoryMarshal.TryGetMemoryManager<byte, Block>(bytes, out var block, out var start, out var length))
        {
            place = new ValuePlace(block.Bytes, start, length);
            return true;
        }

        place = default;
        return false;
    }

    /// <summary>Pinned arrays are allocated apart from small objects, and never move.</summary>
    private static Block Allocate(int bytes) => new(LargeArrays.Allocate(bytes, static length => GC.AllocateUninitializedArray<byte>(length, pinned: _pins)));

    /// <summary>An array that only this class hands out parts of. Its type identifies those parts.</summary>
    private sealed class Block(byte[] bytes) : MemoryManager<byte>
    {
        private int _used;

        public byte[] Bytes => bytes;

        public override Memory<byte> Memory => CreateMemory(bytes.Length);

        public bool TryReserve(int count, out Memory<byte> memory)
        {
            memory = default;
            if (count > bytes.Length - Volatile.Read(ref _used))
            {
                return false;                                  // also keeps the counter from growing without end
            }

            var end = Interlocked.Add(ref _used, count);
            if (end > bytes.Length)
            {
                return false;
            }

            memory = CreateMemory(end - count, count);
            return true;
        }

        public override Span<byte> GetSpan() => bytes;

        public override MemoryHandle Pin(int elementIndex = 0) => bytes.AsMemory(elementIndex).Pin();

        public override void Unpin()
        {
            // The handle unpins the array itself.
        }

        protected override bool TryGetArray(out ArraySegment<byte> segment)
        {
            segment = bytes;
            return true;
        }

        protected override void Dispose(bool disposing)
        {
            // The collector frees it.
        }
    }
}
