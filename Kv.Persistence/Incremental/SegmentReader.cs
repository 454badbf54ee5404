using System.Buffers.Binary;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;

namespace Kv.Persistence.Incremental;

/// <summary>Reads the live records of segments, in the format of <see cref="SegmentWriter"/>. It reuses its buffers from one segment to the next.</summary>
/// <remarks>Every failure to read is a <see cref="DamagedFileException"/>: an unreadable sector is as bad as a corrupt one. Not thread-safe.</remarks>
internal sealed class SegmentReader
{
    private const int ReadAheadBytes = 256 << 10;
    private IDiskFile _file = null!;
    private SegmentInfo _segment = null!;
    private DeadRecords.Cursor _dead;
    private byte[] _index = [];
    private int _at;
    private int _live;
    private (int Start, int Length) _key;
    private byte[] _values = [];
    private (long Start, long End) _buffered;

    /// <summary>The current record's key; valid until the reader moves to another segment.</summary>
    public ReadOnlySpan<byte> Key => _index.AsSpan(_key.Start, _key.Length);

    /// <summary>The current record's other fields.</summary>
    public RecordFields Fields { get; private set; }

    /// <summary>Offset of the current record's value in the file.</summary>
    public long ValueOffset { get; private set; }

    /// <summary>Reads and verifies the index of a segment, and moves before its first record.</summary>
    /// <param name="file">The segment's file. It must stay open for <see cref="ReadValue"/>.</param>
    /// <param name="segment">The manifest's description.</param>
    /// <exception cref="DamagedFileException">The file does not match the description.</exception>
    public void Begin(IDiskFile file, SegmentInfo segment)
    {
        _file = file;
        _segment = segment;
        _at = 0;
        _live = 0;
        _buffered = default;
        Fields = default;
        ValueOffset = SegmentWriter.Header.Length;
        if (file.Length != segment.Bytes)
        {
            throw new DamagedFileException(file.Path, Math.Min(file.Length, segment.Bytes), $"it has {file.Length} bytes instead of {segment.Bytes}");
        }

        Span<byte> header = stackalloc byte[SegmentWriter.Header.Length];
        Read(_file, header, 0);
        if (!header.SequenceEqual(SegmentWriter.Header))
        {
            throw new DamagedFileException(file.Path, 0, "it does not begin with the header of a segment");
        }

        if (_index.Length < segment.IndexBytes)
        {
            _index = LargeArrays.Allocate((int)Math.Min(segment.IndexBytes * 5L / 4, Array.MaxLength));
        }

        var index = _index.AsSpan(0, segment.IndexBytes);
        Read(_file, index, segment.IndexOffset);
        if (Crc32C.Compute(index) != segment.IndexChecksum)
        {
            throw new DamagedFileException(file.Path, segment.IndexOffset, "its index does not match the checksum in the manifest");
        }
    }

    /// <summary>Moves to the next record that is not dead; false at the end.</summary>
    /// <exception cref="DamagedFileException">The index is malformed, or does not match the manifest.</exception>
    public bool MoveNext()
    {
        try
        {
            if (_at == 0)
            {
                _dead = new DeadRecords.Cursor(_segment.Dead.Encoded);
            }

            while (_at < _segment.IndexBytes)
            {
                Parse(_index.AsSpan(0, _segment.IndexBytes));
                if (_dead.IsAtEnd || _dead.Current != Fields.Id)
                {
                    _live++;
                    return true;
                }

                _dead.Advance();
            }

            if (!_dead.IsAtEnd || _live != _segment.LiveRecords)
            {
                throw new InvalidDataException($"it has {_live} live records, and the manifest expects {_segment.LiveRecords}");
            }

            return false;
        }
        catch (InvalidDataException bad)
        {
            throw new DamagedFileException(_file.Path, _segment.IndexOffset + _at, $"its index is malformed: {bad.Message}", bad);
        }
    }

    /// <summary>Reads and verifies the current record's value.</summary>
    /// <returns>Valid until the next call.</returns>
    /// <exception cref="DamagedFileException">The value does not match its checksum.</exception>
    public ReadOnlySpan<byte> ReadValue()
    {
        var length = Fields.ValueLength;
        if (length == 0)
        {
            return [];
        }

        if (ValueOffset + length > _buffered.End)
        {
            var bytes = (int)Math.Min(Math.Max(length, ReadAheadBytes), _segment.IndexOffset - ValueOffset);
            if (_values.Length < bytes)
            {
                _values = LargeArrays.Allocate(bytes);
            }

            Read(_file, _values.AsSpan(0, bytes), ValueOffset);
            _buffered = (ValueOffset, ValueOffset + bytes);
        }

        var value = _values.AsSpan((int)(ValueOffset - _buffered.Start), length);
        return Crc32C.Compute(value) == Fields.ValueChecksum
            ? value
            : throw new DamagedFileException(_file.Path, ValueOffset, $"the value of revision {Fields.Id.Main} does not match its checksum");
    }

    /// <summary>Verifies the index and all live values of a segment.</summary>
    /// <param name="segment">The manifest's description.</param>
    /// <param name="isLost">Selects the values that are known to be damaged, and are skipped.</param>
    /// <exception cref="DamagedFileException">The file does not match the description.</exception>
    public void Verify(IDiskFile file, SegmentInfo segment, Func<RecordId, bool>? isLost = null)
    {
        Begin(file, segment);
        while (MoveNext())
        {
            if (isLost?.Invoke(Fields.Id) != true)
            {
                ReadValue();
            }
        }
    }

    /// <summary>Fills a buffer from a segment's file.</summary>
    /// <exception cref="DamagedFileException">The file is too short, or cannot be read.</exception>
    public static void Read(IDiskFile file, Span<byte> target, long offset)
    {
        try
        {
            var read = file.Read(target, offset);
            if (read < target.Length)
            {
                throw new DamagedFileException(file.Path, offset, "the file ends before the segment does");
            }
        }
        catch (IOException failure) when (failure is not StorageException)
        {
            throw new DamagedFileException(file.Path, offset, $"it cannot be read: {failure.Message}", failure);
        }
    }

    private void Parse(ReadOnlySpan<byte> index)
    {
        var at = _at;
        var previous = Fields;
        var id = Varint.ReadId(index, ref at, previous.Id.Main);
        var keyLength = (int)Varint.Read(index, ref at, index.Length - at - 1);
        if (keyLength == 0 || keyLength > index.Length - at || id.CompareTo(previous.Id) <= 0)
        {
            throw new InvalidDataException($"record {id} has no key, or is out of order");
        }

        _key = (at, keyLength);
        ValueOffset += previous.ValueLength;
        at += keyLength;
        var version = Varint.Read(index, ref at, long.MaxValue);
        if (version == 0)
        {
            Fields = new RecordFields(id, 0, 0, 0, 0, 0);
            _at = at;
            return;
        }

        var create = id.Main - (long)Varint.Read(index, ref at);
        var lease = (long)Varint.Read(index, ref at);
        var length = (int)Varint.Read(index, ref at, Math.Min(Array.MaxLength, _segment.IndexOffset - ValueOffset));
        if (index.Length - at < sizeof(uint))
        {
            throw new InvalidDataException($"record {id} is incomplete");
        }

        var checksum = BinaryPrimitives.ReadUInt32LittleEndian(index[at..]);
        Fields = new RecordFields(id, create, version, lease, length, checksum);
        _at = at + sizeof(uint);
    }
}
