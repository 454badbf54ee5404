using System.Buffers;

namespace Kv.Persistence.Incremental;

/// <summary>The records of a segment that compactions have removed since it was written. Immutable.</summary>
/// <remarks>
/// A load skips them. They are listed explicitly because they cannot be derived from the remaining records: the tombstone that made a put dead may be in
/// a segment that has been deleted.
/// </remarks>
/// <param name="Encoded">Their revisions in ascending order, as <see cref="Varint"/> writes them.</param>
/// <param name="Count">Their number.</param>
/// <param name="Weight">Their part of <see cref="SegmentInfo.Weight"/>.</param>
internal sealed record DeadRecords(byte[] Encoded, int Count, long Weight)
{
    /// <summary>No records.</summary>
    public static DeadRecords None { get; } = new([], 0, 0);

    /// <summary>Adds records. O(all records).</summary>
    /// <param name="added">Records that are not listed yet, in ascending order.</param>
    public DeadRecords With(ReadOnlySpan<RecordId> added, long weight)
    {
        var merged = new ArrayBufferWriter<byte>(Encoded.Length + (2 * added.Length) + 16);
        var listed = new Cursor(Encoded);
        var next = 0;
        var previous = 0L;
        while (!listed.IsAtEnd || next < added.Length)
        {
            var isListed = next == added.Length || (!listed.IsAtEnd && listed.Current.CompareTo(added[next]) < 0);
            RecordId id;
            if (isListed)
            {
                id = listed.Current;
                listed.Advance();
            }
            else
            {
                id = added[next];
                next++;
            }

            Varint.Write(merged, id, previous);
            previous = id.Main;
        }

        return new DeadRecords(merged.WrittenSpan.ToArray(), Count + added.Length, Weight + weight);
    }

    /// <summary>Iterates over the revisions. It starts at the first.</summary>
    internal struct Cursor
    {
        private readonly byte[] _encoded;
        private int _at;

        /// <summary>Starts at the first revision.</summary>
        public Cursor(byte[] encoded)
        {
            _encoded = encoded;
            Advance();
        }

        /// <summary>The current revision.</summary>
        public RecordId Current { get; private set; }

        /// <summary>Whether the cursor has passed the last revision.</summary>
        public bool IsAtEnd { get; private set; }

        /// <summary>Moves to the next revision.</summary>
        /// <exception cref="InvalidDataException">The list is malformed.</exception>
        public void Advance()
        {
            IsAtEnd = _at == _encoded.Length;
            if (!IsAtEnd)
            {
                Current = Varint.ReadId(_encoded, ref _at, Current.Main);
            }
        }
    }
}
