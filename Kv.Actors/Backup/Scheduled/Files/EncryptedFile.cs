using Kv.Actors.ContinuousBackups;
using Kv.Persistence.Io;
using static System.FormattableString;

namespace Kv.Actors.Backups;

/// <summary>The content of an encrypted scheduled backup, which is read and written at any offset. Holds two chunks in memory.</summary>
/// <remarks><code>
///  header       EncryptionHeader
///  chunk 0      an ObjectEnvelope around 65,536 bytes of the content
///  chunk 1      the next 65,536 bytes
///  …
///  last chunk   1 to 65,535 bytes
/// </code>
/// The name in a chunk's envelope is <c>HEADER/NUMBER</c>, with the header in lower-case hexadecimal and the number in decimal. So a chunk fits
/// only at its place in its file. The content is whole pages and a checksum, so the last chunk is never full, unless the file was cut there.
/// </remarks>
internal sealed class EncryptedFile : IDiskFile
{
    /// <summary>The content in a full chunk, and its size in the file.</summary>
    public const int ChunkBytes = 64 << 10, StoredChunkBytes = ChunkBytes + ObjectEnvelope.Overhead;

    private const long NoChunk = -1;

    private readonly IDiskFile _file;
    private readonly BackupKeys _key;
    private readonly string _name;
    private readonly byte[] _content = new byte[ChunkBytes], _envelope = new byte[StoredChunkBytes];
    private readonly Lock _buffers = new();
    private long _loaded = NoChunk;                            // the chunk that _content holds

    private EncryptedFile(IDiskFile file, EncryptionHeader header, BackupKeys keys)
    {
        _file = file;
        _key = keys.Only(header.Key);                          // with "none" among the keys, a chunk without encryption would be accepted
        _name = Convert.ToHexStringLower(header.Bytes);
        Header = header;
    }

    public EncryptionHeader Header { get; }

    /// <inheritdoc/>
    public string Path => _file.Path;

    /// <summary>Size of the content.</summary>
    public long Length { get; private set; }

    /// <summary>Size of the file.</summary>
    public long StoredBytes => _file.Length;

    /// <summary>Begins the content of an empty file, which is closed with the result.</summary>
    /// <param name="cluster">See <see cref="EncryptionHeader.Create"/>.</param>
    public static EncryptedFile Create(IDiskFile file, BackupKeys keys, BackupOwner cluster) => new(file, EncryptionHeader.Create(keys.Current, cluster), keys);

    /// <summary>Opens the content of a file, which is closed with the result. Each chunk is verified when it is read.</summary>
    /// <exception cref="MissingKeyException">The file needs another key.</exception>
    /// <exception cref="DamagedFileException">The file is truncated.</exception>
    public static EncryptedFile Open(IDiskFile file, EncryptionHeader header, BackupKeys keys)
    {
        if (!keys.Has(header.Key))
        {
            throw new MissingKeyException(header, keys);
        }

        var (fullChunks, rest) = Math.DivRem(file.Length - header.Bytes.Length, StoredChunkBytes);
        if (rest <= ObjectEnvelope.Overhead)
        {
            throw new DamagedFileException(file.Path, file.Length, "it is truncated");
        }

        return new EncryptedFile(file, header, keys) { Length = (fullChunks * ChunkBytes) + rest - ObjectEnvelope.Overhead };
    }

    /// <inheritdoc/>
    /// <exception cref="DamagedFileException">A chunk is damaged, or belongs elsewhere.</exception>
    public int Read(Span<byte> buffer, long offset)
    {
        var wanted = (int)Math.Clamp(Length - offset, 0, buffer.Length);
        lock (_buffers)
        {
            for (var done = 0; done < wanted;)
            {
                var (chunk, start) = Math.DivRem(offset + done, ChunkBytes);
                var bytes = Math.Min(wanted - done, ChunkBytes - (int)start);
                Load(chunk);
                _content.AsSpan((int)start, bytes).CopyTo(buffer[done..]);
                done += bytes;
            }
        }

        return wanted;
    }

    /// <summary>Writes at or before the end of the content. Each chunk that changes is encrypted again, with a new nonce.</summary>
    public void Write(ReadOnlySpan<byte> data, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(offset, Length);
        lock (_buffers)
        {
            if (Length == 0)
            {
                _file.Write(Header.Bytes, 0);
            }

            for (var done = 0; done < data.Length;)
            {
                var (chunk, start) = Math.DivRem(offset + done, ChunkBytes);
                var bytes = Math.Min(data.Length - done, ChunkBytes - (int)start);
                Load(chunk);
                data.Slice(done, bytes).CopyTo(_content.AsSpan((int)start));
                done += bytes;
                Length = Math.Max(Length, offset + done);
                Store(chunk);
            }
        }
    }

    /// <inheritdoc/>
    public void Sync() => _file.Sync();

    /// <inheritdoc/>
    public void DropCache() => _file.DropCache();

    /// <inheritdoc/>
    public void Allocate(long bytes) => throw new NotSupportedException("an encrypted file grows only by writes");

    /// <inheritdoc/>
    public void SetLength(long bytes) => throw new NotSupportedException("an encrypted file grows only by writes");

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    private int BytesIn(long chunk) => (int)Math.Min(ChunkBytes, Length - (chunk * ChunkBytes));

    private long OffsetOf(long chunk) => Header.Bytes.Length + (chunk * StoredChunkBytes);

    private string NameOf(long chunk) => Invariant($"{_name}/{chunk}");

    private void Load(long chunk)
    {
        if (chunk != _loaded && BytesIn(chunk) > 0)
        {
            var read = _file.Read(_envelope.AsSpan(0, BytesIn(chunk) + ObjectEnvelope.Overhead), OffsetOf(chunk));
            try
            {
                ObjectEnvelope.Open(NameOf(chunk), _envelope.AsMemory(0, read), _key).CopyTo(_content);
            }
            catch (InvalidDataException altered)
            {
                throw new DamagedFileException(Path, OffsetOf(chunk), "the encrypted chunk there is truncated or altered", altered);
            }
        }

        _loaded = chunk;
    }

    private void Store(long chunk)
    {
        var envelope = _envelope.AsSpan(0, BytesIn(chunk) + ObjectEnvelope.Overhead);
        _content.AsSpan(0, BytesIn(chunk)).CopyTo(envelope[ObjectEnvelope.HeaderBytes..]);
        ObjectEnvelope.Seal(NameOf(chunk), envelope, _key);
        _file.Write(envelope, OffsetOf(chunk));
    }
}
