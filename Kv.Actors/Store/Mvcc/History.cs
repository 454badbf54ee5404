using System.Collections;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The changes in revision order as of one root: every change at or above the compact revision.</summary>
/// <remarks>
/// A view of chunks that later roots keep appending to, beyond this view's count. Reading it needs no copy and no lock. Looking up a revision is O(log n).
/// </remarks>
public readonly struct History
{
    private const int Mask = HistoryChunk.Length - 1;

    private readonly HistoryChunk[] _chunks;
    private readonly uint _firstNumber;
    private readonly int _retainedStart;
    private readonly int _start;

    /// <summary>Creates a view. The number and the positions count from the start of the first chunk.</summary>
    internal History(HistoryChunk[] chunks, uint firstNumber, int retainedStart, int start, int end)
    {
        _chunks = chunks;
        _firstNumber = firstNumber;
        _retainedStart = retainedStart;
        _start = start;
        Count = end - start;
    }

    /// <summary>Number of changes.</summary>
    public int Count { get; }

    /// <summary>The changes from the last finished compaction on. The tree refers to them until a later one has finished.</summary>
    internal History Retained => new(_chunks, _firstNumber, _retainedStart, _retainedStart, _start + Count);

    /// <summary>The change at a position, 0 being the oldest held.</summary>
    public KeyVersion this[int index] => ChunkOf(index)[(_start + index) & Mask];

    /// <summary>Returns the key of a change without creating an object for it.</summary>
    internal byte[] KeyAt(int index) => ChunkOf(index).KeyAt((_start + index) & Mask);

    /// <summary>Returns the revision of a change without creating an object for it.</summary>
    internal Revision RevisionAt(int index) => ChunkOf(index).RevisionAt((_start + index) & Mask);

    /// <inheritdoc cref="HistoryChunk.IsPacked"/>
    internal bool IsPacked(int index) => ChunkOf(index).IsPacked((_start + index) & Mask);

    /// <inheritdoc cref="HistoryChunk.CreatesOrDeletes"/>
    internal bool CreatesOrDeletes(int index) => ChunkOf(index).CreatesOrDeletes((_start + index) & Mask);

    /// <summary>Counts the creations and deletions from a position on. Up to a chunk of later ones may be included. O(chunks).</summary>
    internal int EstimateCreationsAndDeletions(int first)
    {
        var count = 0;
        for (var index = first; index < Count;)
        {
            var inChunk = (_start + index) & Mask;
            count += ChunkOf(index).CountCreationsAndDeletions(inChunk);
            index += HistoryChunk.Length - inChunk;
        }

        return count;
    }

    /// <summary>Position of the change with a <see cref="HistoryLog"/>'s number. It is negative, but valid, for one that is only retained.</summary>
    internal int IndexOfNumber(uint number) => unchecked((int)(number - _firstNumber)) - _start;

    /// <summary>Position of the first change with a main revision of at least <paramref name="main"/>; <see cref="Count"/> if there is none.</summary>
    public int IndexOf(long main) => IndexOf(new Revision(main, 0));

    /// <summary>Position of the first change at or after a revision; <see cref="Count"/> if there is none.</summary>
    internal int IndexOf(Revision revision)
    {
        var low = 0;
        var high = Count;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (RevisionAt(middle) < revision)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    /// <summary>Reads changes from main revision <paramref name="from"/> on: whole revisions only, and at least one if there is any.</summary>
    /// <param name="from">First main revision wanted.</param>
    /// <param name="maxRecords">No further revision is started once this many changes are included.</param>
    /// <param name="maxBytes">No further revision is started once the included keys and values reach this size.</param>
    public HistorySlice Read(long from, int maxRecords, long maxBytes)
    {
        var start = IndexOf(from);
        var end = start;
        var bytes = 0L;
        while (end < Count && end - start < maxRecords && bytes < maxBytes)
        {
            var main = RevisionAt(end).Main;
            while (end < Count && RevisionAt(end).Main == main)
            {
                var change = this[end];
                bytes += change.Key.Length + change.ValueLength;
                end++;
            }
        }

        return new HistorySlice(this, start, end - start);
    }

    private HistoryChunk ChunkOf(int index) => _chunks[(_start + index) >> HistoryChunk.Bits];
}

/// <summary>A run of whole revisions in order. Any thread may keep it; it holds its chunks in memory.</summary>
public readonly struct HistorySlice : IReadOnlyList<KeyVersion>
{
    private readonly History _history;
    private readonly int _start;

    internal HistorySlice(History history, int start, int count)
    {
        _history = history;
        _start = start;
        Count = count;
    }

    /// <summary>Number of changes in the run.</summary>
    public int Count { get; }

    /// <summary>Main revision to read from next; 0 when the run reaches the end of its root's history.</summary>
    public long NextRevision => _start + Count < _history.Count ? _history.RevisionAt(_start + Count).Main : 0;

    /// <inheritdoc/>
    public KeyVersion this[int index] => _history[_start + index];

    /// <summary>Enumerates the run without allocating.</summary>
    public Enumerator GetEnumerator() => new(this);

    IEnumerator<KeyVersion> IEnumerable<KeyVersion>.GetEnumerator() => GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Enumerator of a <see cref="HistorySlice"/>.</summary>
    public struct Enumerator : IEnumerator<KeyVersion>
    {
        private readonly HistorySlice _slice;
        private int _index;

        internal Enumerator(HistorySlice slice)
        {
            _slice = slice;
            _index = -1;
        }

        /// <inheritdoc/>
        public readonly KeyVersion Current => _slice[_index];

        readonly object IEnumerator.Current => Current;

        /// <inheritdoc/>
        public bool MoveNext() => ++_index < _slice.Count;

        /// <inheritdoc/>
        public void Reset() => _index = -1;

        /// <inheritdoc/>
        public readonly void Dispose()
        {
        }
    }
}
