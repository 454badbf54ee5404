using System.Numerics;

namespace Kv.Actors.Mvcc;

/// <summary>A table of numbers. Each is stored as its distance from the lowest of its column, in as many bits as that column needs. Immutable.</summary>
internal sealed class BitTable
{
    private const int WordBits = 64;

    private readonly Column[] _columns;
    private readonly ulong[] _words;
    private readonly int _rowBits;

    /// <param name="cells">The numbers, row by row.</param>
    public BitTable(ReadOnlySpan<long> cells, int columns)
    {
        _columns = new Column[columns];
        for (var column = 0; column < columns; column++)
        {
            var (lowest, highest) = (long.MaxValue, long.MinValue);
            for (var cell = column; cell < cells.Length; cell += columns)
            {
                lowest = Math.Min(lowest, cells[cell]);
                highest = Math.Max(highest, cells[cell]);
            }

            var bits = WordBits - BitOperations.LeadingZeroCount(unchecked((ulong)(highest - lowest)));
            _columns[column] = new Column(lowest, _rowBits, bits);
            _rowBits += bits;
        }

        var rows = cells.Length / columns;
        _words = new ulong[(rows * _rowBits / WordBits) + 1];
        for (var row = 0; row < rows; row++)
        {
            for (var column = 0; column < columns; column++)
            {
                Write(row, _columns[column], cells[(row * columns) + column]);
            }
        }
    }

    public long this[int row, int column]
    {
        get
        {
            var (lowest, start, bits) = _columns[column];
            var (word, shift) = Math.DivRem((row * _rowBits) + start, WordBits);
            var distance = _words[word] >> shift;
            if (shift + bits > WordBits)
            {
                distance |= _words[word + 1] << (WordBits - shift);
            }

            var mask = bits == WordBits ? ulong.MaxValue : (1UL << bits) - 1;
            return unchecked(lowest + (long)(distance & mask));
        }
    }

    private void Write(int row, Column column, long number)
    {
        var distance = unchecked((ulong)(number - column.Lowest));
        var (word, shift) = Math.DivRem((row * _rowBits) + column.Start, WordBits);
        _words[word] |= distance << shift;
        if (shift + column.Bits > WordBits)
        {
            _words[word + 1] |= distance >> (WordBits - shift);
        }
    }

    /// <param name="Start">Its first bit in a row.</param>
    private readonly record struct Column(long Lowest, int Start, int Bits);
}
