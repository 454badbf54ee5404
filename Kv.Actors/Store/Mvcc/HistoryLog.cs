using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The writer's side of the history: appends changes, and drops those below a compaction. Views taken earlier keep them.</summary>
/// <remarks>A change keeps its number when earlier ones are dropped. Numbers wrap around, which is safe because fewer than 2^31 changes are held.</remarks>
internal sealed class HistoryLog
{
    private const int Mask = HistoryChunk.Length - 1;

    private HistoryChunk[] _chunks = new HistoryChunk[4];
    private uint _firstNumber = uint.MaxValue - Mask;          // of the first chunk; it wraps early, so that this is not a rare case
    private int _retainedStart;
    private int _start;
    private int _end;

    internal History View => new(_chunks, _firstNumber, _retainedStart, _start, _end);

    /// <summary>Revision of the last change that was added, even if it was dropped since; zero without any.</summary>
    internal Revision Last { get; private set; }

    /// <summary>Appends a change of a key, and returns the key's new slot.</summary>
    /// <param name="slot">The key's newest <see cref="KeySlot"/>, which stays as it is; null for a new key.</param>
    internal object Add(object? slot, KeyVersion change)
    {
        var wasLive = slot is not null && !KeySlot.Newest(slot).IsTombstone;
        var isLive = !change.IsTombstone;
        var number = Append(change, canBePacked: slot is not null, createsOrDeletes: wasLive != isLive);
        if (slot is not KeyHistory versions)
        {
            return slot is null ? change : new KeyHistory((KeyVersion)slot, change, number);
        }

        var superseded = PositionOf(versions.NewestNumber);
        _chunks[superseded >> HistoryChunk.Bits].Pack(superseded & Mask);
        return versions.With(change, number);
    }

    /// <inheritdoc cref="HistoryChunk.Unpack"/>
    internal KeyVersion Unpack(uint number)
    {
        var position = PositionOf(number);
        return _chunks[position >> HistoryChunk.Bits].Unpack(position & Mask);
    }

    /// <summary>Leaves the chunks that lie wholly below <paramref name="main"/> only in <see cref="History.Retained"/>.</summary>
    internal void HideChunksBelow(long main) => _start = Math.Max(_start, (_start + View.IndexOf(main)) & ~Mask);

    /// <summary>Drops every change below <paramref name="main"/>, and keeps no reference to any of them.</summary>
    /// <returns>How many of the oldest remaining changes may have former objects that still refer to a dropped chunk.</returns>
    internal int DropBelow(long main)
    {
        var position = _retainedStart + View.Retained.IndexOf(main);
        if (position == _retainedStart)
        {
            return 0;
        }

        var (first, dropped) = (position >> HistoryChunk.Bits, position & ~Mask);
        var used = (_end + Mask) >> HistoryChunk.Bits;
        var chunks = new HistoryChunk[Math.Max(4, used - first)];
        Array.Copy(_chunks, first, chunks, 0, used - first);
        _chunks = chunks;
        _firstNumber = unchecked(_firstNumber + (uint)dropped);
        _retainedStart = position - dropped;
        _start = Math.Max(_start, position) - dropped;
        _end -= dropped;
        return _retainedStart > 0 ? ReplaceFirstChunk() : 0;
    }

    /// <summary>Copies the rest of the first chunk, because earlier views still read the start of the original.</summary>
    private int ReplaceFirstChunk()
    {
        var (original, copy) = (_chunks[0], new HistoryChunk());
        var end = Math.Min(_end, HistoryChunk.Length);
        for (var index = _retainedStart; index < end; index++)
        {
            copy.Add(index, original.Unpack(index), canBePacked: false, original.CreatesOrDeletes(index));
        }

        _chunks[0] = copy;
        return original.HasPacked ? end - _retainedStart : 0;
    }

    private int PositionOf(uint number) => unchecked((int)(number - _firstNumber));

    private uint Append(KeyVersion change, bool canBePacked, bool createsOrDeletes)
    {
        var (chunk, index) = (_end >> HistoryChunk.Bits, _end & Mask);
        if (index == 0)
        {
            if (chunk == _chunks.Length)
            {
                Array.Resize(ref _chunks, chunk * 2);
            }

            _chunks[chunk] = new HistoryChunk();
        }

        _chunks[chunk].Add(index, change, canBePacked, createsOrDeletes);
        Last = change.Revision;
        return unchecked(_firstNumber + (uint)_end++);
    }
}
