using System.Buffers.Binary;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;

namespace Kv.Persistence.Checkpoint;

/// <summary>The file of a snapshot that is being written and sent at the same time.</summary>
/// <remarks>
/// One thread writes, others read. It is sent as <see cref="SnapshotFile"/> describes: the body from front to back, then the tail. The file is useless after a
/// restart, but is still synced a megabyte at a time, because the log's next sync would have to wait if the system flushed it all at once. The file is closed
/// once both its writer and its reader have released it.
/// </remarks>
public sealed class OutgoingSnapshotFile
{
    private readonly IDiskFile _file;
    private long _body;
    private byte[]? _tail;
    private int _holders = 2;

    private OutgoingSnapshotFile(IDiskFile file) => _file = file;

    /// <summary>Path of the file.</summary>
    public string Path => _file.Path;

    /// <summary>Number of bytes of the body that can be read, and whether the body is complete, so that there is a tail.</summary>
    public (long Bytes, bool IsWhole) Body
    {
        get
        {
            var isWhole = Volatile.Read(ref _tail) is not null;        // read first: the body is complete before the tail is set
            return (Volatile.Read(ref _body), isWhole);
        }
    }

    /// <summary>The last chunk; empty until everything is written.</summary>
    public ReadOnlyMemory<byte> Tail => Volatile.Read(ref _tail);

    /// <summary>Creates an empty file, replacing an older one.</summary>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public static OutgoingSnapshotFile Create(IDisk disk, string path)
    {
        ArgumentNullException.ThrowIfNull(disk);
        if (disk.FileExists(path))
        {
            disk.Delete(path);
        }

        return new OutgoingSnapshotFile(disk.Open(path, DiskOpen.Create));
    }

    /// <summary>Writes the content, once, and releases the file.</summary>
    /// <param name="content">Writes the buckets.</param>
    /// <param name="grown">Called on this thread whenever more data can be read.</param>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public void Write(Action<BoltWriter> content, Action grown)
    {
        ArgumentNullException.ThrowIfNull(content);
        ArgumentNullException.ThrowIfNull(grown);
        try
        {
            using var stream = new BodyStream(this, grown);
            var writer = new BoltWriter(stream);
            content(writer);
            writer.Finish();
            stream.Flush();
            var tail = new byte[SnapshotFile.TailBytes];
            var head = tail.AsSpan(0, SnapshotFile.HeadBytes);
            var read = _file.Read(head, 0);
            if (read < head.Length)
            {
                throw new DamagedFileException(Path, 0, "it does not hold the data that was written");
            }

            var checksum = tail.AsSpan(SnapshotFile.HeadBytes);
            BinaryPrimitives.WriteUInt32LittleEndian(checksum, Crc32C.Append(stream.Crc, head));
            _file.Write(checksum, writer.Bytes);
            Volatile.Write(ref _tail, tail);
        }
        finally
        {
            Release();
        }
    }

    /// <summary>Reads a part of the body.</summary>
    /// <exception cref="DamagedFileException">The file is shorter than what was written.</exception>
    public byte[] Read(long offset, int bytes)
    {
        var data = GC.AllocateUninitializedArray<byte>(bytes);
        var read = _file.Read(data, offset + SnapshotFile.HeadBytes);
        return read == bytes ? data : throw new DamagedFileException(Path, offset, "the file ends before it should");
    }

    /// <summary>Releases the file on behalf of the reader or the writer; it is closed when both have done so.</summary>
    public void Release()
    {
        var holders = Interlocked.Decrement(ref _holders);
        if (holders == 0)
        {
            _file.Dispose();
        }
    }

    private sealed class BodyStream(OutgoingSnapshotFile snapshot, Action grown) : SteadilySyncedStream(snapshot._file, static file => file.Sync())
    {
        /// <summary>Checksum of the body so far.</summary>
        public uint Crc { get; private set; }

        protected override void Written(ReadOnlySpan<byte> bytes, long offset)
        {
            base.Written(bytes, offset);
            var head = (int)Math.Clamp(SnapshotFile.HeadBytes - offset, 0, bytes.Length);
            if (head == bytes.Length)
            {
                return;
            }

            Crc = Crc32C.Append(Crc, bytes[head..]);
            Volatile.Write(ref snapshot._body, offset + bytes.Length - SnapshotFile.HeadBytes);
            grown();
        }
    }
}
