using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Persistence.Incremental;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The payload of a <see cref="LogObject"/>.</summary>
/// <remarks><code>
///  payload   length of the body, 4 bytes little-endian | the body, compressed with Brotli
///  body      varint length | name of the previous object, empty after a gap | varint election of the entry before the first | entries
///  entry     varints: type, term, revision after it, time in milliseconds, length | data, as in Raft's log
/// </code>
/// Term, revision and time are differences from the previous entry, modulo 2^64.
/// </remarks>
internal sealed class LogContent
{
    private readonly byte[] _body;
    private readonly int _entriesOffset;
    private readonly ulong _first, _electionBefore;

    /// <summary>Decompresses a payload.</summary>
    /// <param name="first">Index of the first entry.</param>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public LogContent(ReadOnlySpan<byte> payload, ulong first)
    {
        const int MaxBodyBytes = (1 << 30) + (64 << 20);       // the largest request, after a full object
        if (!BinaryPrimitives.TryReadInt32LittleEndian(payload, out var length) || length is < 0 or > MaxBodyBytes)
        {
            throw new InvalidDataException("its length is malformed");
        }

        (_body, _first) = (GC.AllocateUninitializedArray<byte>(length), first);
        if (!BrotliDecoder.TryDecompress(payload[sizeof(int)..], _body, out var written) || written != length)
        {
            throw new InvalidDataException("it cannot be decompressed");
        }

        Previous = Encoding.UTF8.GetString(ReadBytes(ref _entriesOffset).Span);
        _electionBefore = Varint.Read(_body, ref _entriesOffset);
    }

    /// <summary>Name of the object that this one continues; empty if entries before it were never uploaded.</summary>
    public string Previous { get; }

    /// <summary>The size of the entries.</summary>
    public int Bytes => _body.Length;

    /// <summary>Enumerates the entries, each with the election of the entry before it and the position after it.</summary>
    /// <exception cref="InvalidDataException">An entry is malformed.</exception>
    public IEnumerable<(ulong ElectionBefore, Entry Entry, BackupPosition After)> Entries()
    {
        var (term, after) = (0UL, new BackupPosition(_first - 1, _electionBefore, 0, 0));
        for (var at = _entriesOffset; at < _body.Length;)
        {
            var type = (EntryType)Varint.Read(_body, ref at, byte.MaxValue);
            term += Varint.Read(_body, ref at);
            var (revision, time) = (after.Revision + (long)Varint.Read(_body, ref at), after.Time + (long)Varint.Read(_body, ref at));
            var (before, entry) = (after.Election, new Entry(term, after.Index + 1, type, ReadBytes(ref at)));
            after = new BackupPosition(entry.Index, type == EntryType.TermStart ? TermHistory.From(entry).Election : before, revision, time);
            yield return (before, entry, after);
        }
    }

    private ReadOnlyMemory<byte> ReadBytes(ref int at)
    {
        var length = Varint.Read(_body, ref at);
        if (length > (ulong)(_body.Length - at))
        {
            throw new InvalidDataException("it ends inside an entry");
        }

        at += (int)length;
        return _body.AsMemory(at - (int)length, (int)length);
    }

    /// <summary>Writes payloads. It reuses its buffer from one to the next.</summary>
    internal sealed class Writer
    {
        /// <summary>Brotli's fastest level: it removes the entries' headers and repeated keys, and passes over random data quickly.</summary>
        private const int Quality = 0, WindowBits = 18;

        private readonly ArrayBufferWriter<byte> _body = new();

        /// <summary>The size of the body so far.</summary>
        public int Bytes => _body.WrittenCount;

        /// <summary>The entry that was added last; <c>default</c> without any.</summary>
        public AppliedEntry Last { get; private set; }

        /// <summary>Begins a payload.</summary>
        /// <param name="previous">See <see cref="Previous"/>.</param>
        /// <param name="electionBefore">The election of the entry before the first.</param>
        public void Begin(string previous, ulong electionBefore)
        {
            _body.ResetWrittenCount();
            Last = default;
            WriteBytes(Encoding.UTF8.GetBytes(previous));
            Varint.Write(_body, electionBefore);
        }

        /// <summary>Adds the next entry.</summary>
        public void Add(in AppliedEntry entry, ReadOnlySpan<byte> data)
        {
            Varint.Write(_body, (ulong)entry.Type);
            Varint.Write(_body, entry.Term - Last.Term);
            Varint.Write(_body, (ulong)(entry.Revision - Last.Revision));
            Varint.Write(_body, (ulong)(entry.Time - Last.Time));
            WriteBytes(data);
            Last = entry;
        }

        /// <summary>Returns the payload. The caller disposes it.</summary>
        public ObjectBuffer Finish()
        {
            var buffer = new ObjectBuffer(sizeof(int) + BrotliEncoder.GetMaxCompressedLength(Bytes));
            BinaryPrimitives.WriteInt32LittleEndian(buffer.Payload, Bytes);
            if (!BrotliEncoder.TryCompress(_body.WrittenSpan, buffer.Payload[sizeof(int)..], out var written, Quality, WindowBits))
            {
                throw new InvalidOperationException($"{Bytes} bytes do not fit into {buffer.Length} when they are compressed");
            }

            buffer.Length = sizeof(int) + written;
            return buffer;
        }

        private void WriteBytes(ReadOnlySpan<byte> bytes)
        {
            Varint.Write(_body, (ulong)bytes.Length);
            _body.Write(bytes);
        }
    }
}
