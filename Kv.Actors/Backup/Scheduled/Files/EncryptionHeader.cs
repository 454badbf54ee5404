using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Kv.Actors.ContinuousBackups;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>The start of an <see cref="EncryptedFile"/>. It can be read without the key, and shows whose backup the file is.</summary>
/// <remarks><code>
///  offset  size  field, big-endian
///       0     8  "kvenc" 0 0 1, the last byte is the version
///       8     4  id of the key
///      12    16  random id of the file
///      28     4  CRC-32C of the cluster token
///      32     4  n, the number of the members' peer URLs
///      36    4n  CRC-32C of each URL
///   36+4n     4  CRC-32C of all bytes before it
/// </code>
/// The last checksum tells a damaged file from one that needs another key. The tags of the chunks authenticate the header.
/// </remarks>
internal sealed class EncryptionHeader
{
    private const int KeyOffset = 8, IdOffset = 12, TokenOffset = 28, CountOffset = 32, UrlsOffset = 36, FieldBytes = sizeof(uint), MaxUrls = 1 << 16;

    private readonly byte[] _bytes;

    private EncryptionHeader(byte[] bytes) => _bytes = bytes;

    /// <summary>The header as it is stored.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>Id of the key that encrypts the file.</summary>
    public uint Key => Field(_bytes, KeyOffset);

    private static ReadOnlySpan<byte> Magic => "kvenc\0\0\u0001"u8;

    /// <summary>Creates the header of a new file.</summary>
    /// <param name="cluster">The token, and the peer URLs of all members.</param>
    public static EncryptionHeader Create(uint key, BackupOwner cluster)
    {
        var urls = cluster.PeerUrls;
        var bytes = new byte[UrlsOffset + ((urls.Count + 1) * FieldBytes)];
        Magic.CopyTo(bytes);
        SetField(bytes, KeyOffset, key);
        RandomNumberGenerator.Fill(bytes.AsSpan(IdOffset..TokenOffset));
        SetField(bytes, TokenOffset, ChecksumOf(cluster.Token));
        SetField(bytes, CountOffset, (uint)urls.Count);
        for (var i = 0; i < urls.Count; i++)
        {
            SetField(bytes, UrlsOffset + (i * FieldBytes), ChecksumOf(urls[i]));
        }

        SetField(bytes, bytes.Length - FieldBytes, Crc32C.Compute(bytes.AsSpan(..^FieldBytes)));
        return new EncryptionHeader(bytes);
    }

    /// <summary>Reads the header of a file; null if the file is not encrypted.</summary>
    /// <exception cref="DamagedFileException">The header is damaged, or has an unknown version.</exception>
    public static EncryptionHeader? Read(IDiskFile file)
    {
        var start = new byte[UrlsOffset];
        file.Read(start, 0);
        if (!start.AsSpan().StartsWith(Magic[..^1]))
        {
            return null;
        }

        if (!start.AsSpan().StartsWith(Magic))
        {
            throw new DamagedFileException(file.Path, 0, "its encryption has an unknown version, so a later release may have written it");
        }

        var urls = (int)Math.Min(Field(start, CountOffset), MaxUrls);
        var bytes = new byte[UrlsOffset + ((urls + 1) * FieldBytes)];
        var isComplete = file.Read(bytes, 0) == bytes.Length;
        var isIntact = Field(bytes, bytes.Length - FieldBytes) == Crc32C.Compute(bytes.AsSpan(..^FieldBytes));
        if (!isComplete || !isIntact || Field(bytes, KeyOffset) == BackupKeys.NoKey)
        {
            throw new DamagedFileException(file.Path, 0, "its header is truncated or altered");
        }

        return new EncryptionHeader(bytes);
    }

    /// <summary>Whether the cluster had this token.</summary>
    public bool HasToken(string token) => Field(_bytes, TokenOffset) == ChecksumOf(token);

    /// <summary>Whether a member had this peer URL.</summary>
    public bool HasPeerUrl(string url) =>
        Enumerable.Range(0, (int)Field(_bytes, CountOffset)).Any(i => Field(_bytes, UrlsOffset + (i * FieldBytes)) == ChecksumOf(url));

    private static uint ChecksumOf(string text) => Crc32C.Compute(Encoding.UTF8.GetBytes(text));

    private static uint Field(byte[] bytes, int offset) => BinaryPrimitives.ReadUInt32BigEndian(bytes.AsSpan(offset));

    private static void SetField(byte[] bytes, int offset, uint value) => BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(offset), value);
}
