using System.Buffers;
using System.Buffers.Binary;
using Kv.Persistence.Io;

namespace Kv.Persistence.Incremental;

/// <summary>Writes the file of one segment, front to back.</summary>
/// <remarks><code>
///  file    "kvseg" 0 0 1, the last byte is the version | the values, without gaps | the index
///  index   for each record, in revision order:
///          revision | varint key length | key | varint version, 0 for a tombstone
///          and for a put: varint main minus create revision | varint lease | varint value length | CRC-32C of the value, 4 bytes little-endian
/// </code>
/// The index follows the values, so that a start reads keys and locations in one piece, and no values. The manifest has its offset and checksum.
/// </remarks>
internal sealed class SegmentWriter : IDisposable
{
    private readonly IDiskFile _file;
    private readonly Action<IDiskFile> _sync;
    private readonly SteadilySyncedStream _stream;
    private readonly ArrayBufferWriter<byte> _index;
    private RecordId _first;
    private RecordId _last;
    private int _records;
    private long _weight;

    /// <summary>Begins a file.</summary>
    /// <param name="file">An empty file, which is closed with the writer.</param>
    /// <param name="sync">Syncs the data written so far; called after each megabyte and at the end.</param>
    /// <param name="index">A buffer for the index, which successive writers may share.</param>
    public SegmentWriter(IDiskFile file, Action<IDiskFile> sync, ArrayBufferWriter<byte> index)
    {
        _file = file;
        _sync = sync;
        _index = index;
        _stream = new SteadilySyncedStream(file, sync);
        _index.ResetWrittenCount();
        _stream.Write(Header);
    }

    /// <summary>The first bytes of every segment.</summary>
    public static ReadOnlySpan<byte> Header => "kvseg\0\0\u0001"u8;

    /// <summary>Adds a record with a higher revision than the previous one.</summary>
    /// <param name="fields">Its other fields.</param>
    /// <param name="value">Its value, which <paramref name="fields"/> describes.</param>
    /// <param name="weight">Its part of <see cref="SegmentInfo.Weight"/>.</param>
    public void Add(ReadOnlySpan<byte> key, in RecordFields fields, ReadOnlySpan<byte> value, int weight)
    {
        if (fields.Id.CompareTo(_last) <= 0 || value.Length != fields.ValueLength)
        {
            throw new ArgumentException($"record {fields.Id} with {value.Length} of {fields.ValueLength} bytes cannot follow {_last}", nameof(fields));
        }

        Varint.Write(_index, fields.Id, _last.Main);
        Varint.Write(_index, (ulong)key.Length);
        _index.Write(key);
        Varint.Write(_index, (ulong)fields.Version);
        if (fields.Version != 0)
        {
            Varint.Write(_index, (ulong)(fields.Id.Main - fields.CreateRevision));
            Varint.Write(_index, (ulong)fields.Lease);
            Varint.Write(_index, (ulong)value.Length);
            BinaryPrimitives.WriteUInt32LittleEndian(_index.GetSpan(sizeof(uint)), fields.ValueChecksum);
            _index.Advance(sizeof(uint));
            _stream.Write(value);
        }

        if (_records == 0)
        {
            _first = fields.Id;
        }

        _records++;
        _last = fields.Id;
        _weight += weight;
    }

    /// <summary>Writes the index. The content is durable when this returns.</summary>
    public SegmentInfo Finish()
    {
        var offset = _stream.Position;
        for (var rest = _index.WrittenSpan; !rest.IsEmpty;)
        {
            var piece = rest[..Math.Min(rest.Length, SteadilySyncedStream.StepBytes)];
            _stream.Write(piece);
            rest = rest[piece.Length..];
        }

        _stream.Flush();
        _sync(_file);
        return new SegmentInfo(_first, _last, _records, _weight, offset, _index.WrittenCount, Crc32C.Compute(_index.WrittenSpan));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _stream.Dispose();
        _file.Dispose();
    }
}
