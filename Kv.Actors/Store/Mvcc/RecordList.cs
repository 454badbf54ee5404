using System.Collections;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Some stored records of a root, in revision order. It keeps positions in the history, because objects for all of them may not fit.</summary>
/// <param name="history">The root's <see cref="History.Retained"/>.</param>
/// <param name="older">The first records, which precede the history. The list is kept.</param>
internal sealed class RecordList(History history, List<KeyVersion> older) : IReadOnlyList<KeyVersion>
{
    private readonly List<Run> _runs = [];
    private int _inHistory;
    private int _next;                                         // the position after the last one that was added

    public RecordList(MvccRoot root)
        : this(root.History.Retained, [])
    {
    }

    public int Count => older.Count + _inHistory;

    /// <summary>O(log n) in the number of gaps, which exist only at or below the compact revision.</summary>
    public KeyVersion this[int index] => index < older.Count ? older[index] : history[PositionOf(index - older.Count)];

    /// <summary>Adds a record that is later than those in the list.</summary>
    public void Add(KeyVersion record)
    {
        if (history.Count == 0 || record.Revision < history.RevisionAt(0))
        {
            older.Add(record);
            return;
        }

        var isNext = history.RevisionAt(_next) == record.Revision;
        AddPositions(isNext ? _next : history.IndexOf(record.Revision), count: 1);
    }

    public void AddRange(IEnumerable<KeyVersion> records)
    {
        foreach (var record in records)
        {
            Add(record);
        }
    }

    /// <summary>Adds consecutive changes of the history.</summary>
    public void AddPositions(int first, int count)
    {
        if (_runs.Count == 0 || first != _next)
        {
            _runs.Add(new Run(_inHistory, first));
        }

        _inHistory += count;
        _next = first + count;
    }

    public IEnumerator<KeyVersion> GetEnumerator()
    {
        for (var i = 0; i < Count; i++)
        {
            yield return this[i];
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private int PositionOf(int index)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(index, _inHistory);
        var (low, high) = (0, _runs.Count - 1);
        while (low < high)
        {
            var middle = (low + high + 1) >>> 1;
            (low, high) = _runs[middle].Index <= index ? (middle, high) : (low, middle - 1);
        }

        return _runs[low].Position + index - _runs[low].Index;
    }

    /// <summary>From this index of the records in the history on, they are consecutive from that position on.</summary>
    private readonly record struct Run(int Index, int Position);
}
