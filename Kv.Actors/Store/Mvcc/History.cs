using System.Collections;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The changes in revision order as of one root: every change at or above the compact revision.</summary>
/// <remarks>
/// A view of chunks that later roots keep appending to, beyond this view's count. Reading it needs no copy and no lock. Looking up a revision is O(log n).
/// </remarks>
public readonly struct History
{
    internal const int ChunkBits = 10;
    internal const int ChunkLength = 1 << ChunkBits;
    private readonly KeyVersion[][] _chunks;
    private readonly int _start;                               // in the first chunk

    internal History(KeyVersion[][] chunks, int start, int count)
    {
        _chunks = chunks;
        _start = start;
        Count = count;
    }

    /// <summary>Number of changes.</summary>
    public int Count { get; }

    /// <summary>The change at a position, 0 being the oldest held.</summary>
    public KeyVersion this[int index] => _chunks[(_start + index) >> ChunkBits][(_start + index) & (ChunkLength - 1)];

    /// <summary>Position of the first change with a main revision of at least <paramref name="main"/>; <see cref="Count"/> if there is none.</summary>
    public int IndexOf(long main)
    {
        var low = 0;
        var high = Count;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (this[middle].ModRevision < main)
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
            var main = this[end].ModRevision;
            while (end < Count && this[end].ModRevision == main)
            {
                bytes += this[end].Key.Length + this[end].ValueLength;
                end++;
            }
        }

        return new HistorySlice(this, start, end - start);
    }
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
    public long NextRevision => _start + Count < _history.Count ? _history[_start + Count].ModRevision : 0;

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

/// <summary>The writer's side of the history: appends changes, and drops those below a compaction. Views taken earlier keep them.</summary>
internal sealed class HistoryLog
{
    private KeyVersion[][] _chunks = new KeyVersion[4][];
    private int _start;
    private int _end;

    internal History View => new(_chunks, _start, _end - _start);

    /// <summary>Revision of the last change that was added, even if it was dropped since; zero without any.</summary>
    internal Revision Last { get; private set; }

    internal void Add(KeyVersion change)
    {
        var chunk = _end >> History.ChunkBits;
        var offset = _end & (History.ChunkLength - 1);
        if (offset == 0)
        {
            if (chunk == _chunks.Length)
            {
                var chunks = new KeyVersion[chunk * 2][];
                Array.Copy(_chunks, chunks, chunk);
                _chunks = chunks;
            }

            _chunks[chunk] = new KeyVersion[History.ChunkLength];
        }

        _chunks[chunk][offset] = change;
        _end++;
        Last = change.Revision;
    }

    /// <summary>Drops the chunks that lie wholly below <paramref name="main"/>.</summary>
    internal void DropChunksBelow(long main) => DropBefore((_start + View.IndexOf(main)) & ~(History.ChunkLength - 1));

    /// <summary>Drops every change below <paramref name="main"/>, and keeps no reference to any of them.</summary>
    internal void DropBelow(long main) => DropBefore(_start + View.IndexOf(main));

    private void DropBefore(int position)
    {
        if (position <= _start)
        {
            return;
        }

        var (drop, start) = (position >> History.ChunkBits, position & (History.ChunkLength - 1));
        var used = (_end + History.ChunkLength - 1) >> History.ChunkBits;
        var chunks = new KeyVersion[Math.Max(4, used - drop)][];
        Array.Copy(_chunks, drop, chunks, 0, used - drop);
        if (start > 0)
        {
            chunks[0] = new KeyVersion[History.ChunkLength];   // a copy, because earlier views still read the start of the original
            Array.Copy(_chunks[drop], start, chunks[0], start, History.ChunkLength - start);
        }

        (_chunks, _start, _end) = (chunks, start, _end - (drop << History.ChunkBits));
    }
}
