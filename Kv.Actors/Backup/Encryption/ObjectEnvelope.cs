using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Kv.Persistence.Io;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The frame of each object of a continuous backup, and of each chunk of an encrypted scheduled one: it detects damage and can encrypt.</summary>
/// <remarks><code>
///  offset  size  field
///       0     8  "kvbak" 0 0 1, the last byte is the version
///       8     4  id of the key, big-endian; 0 without encryption
///      12    12  random nonce; zeros without encryption
///      24     n  payload, encrypted with AES-256-GCM
///    24+n    16  GCM tag; without encryption, the CRC-32C (little-endian) and zeros
/// </code>
/// The tag and the checksum also cover the first 24 bytes and the object's name below the prefix, so an object cannot pass for another one.
/// </remarks>
internal static class ObjectEnvelope
{
    /// <summary>The bytes before the payload, and all bytes beside it.</summary>
    public const int HeaderBytes = 24, Overhead = HeaderBytes + TagBytes;

    private const int KeyOffset = 8, NonceOffset = 12, TagBytes = 16;

    private static ReadOnlySpan<byte> Magic => "kvbak\0\0\u0001"u8;

    /// <summary>Completes an object in place.</summary>
    /// <param name="whole">The payload, with room for the header before it and the tag after it.</param>
    public static void Seal(string name, Span<byte> whole, BackupKeys keys)
    {
        var header = whole[..HeaderBytes];
        var payload = whole[HeaderBytes..^TagBytes];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteUInt32BigEndian(header[KeyOffset..], keys.Current);
        if (keys.Current == BackupKeys.NoKey)
        {
            header[NonceOffset..].Clear();
            WriteChecksum(Associated(name, header), payload, whole[^TagBytes..]);
            return;
        }

        RandomNumberGenerator.Fill(header[NonceOffset..]);
        using var cipher = new AesGcm(keys.Find(keys.Current), TagBytes);
        cipher.Encrypt(header[NonceOffset..], payload, payload, whole[^TagBytes..], Associated(name, header));
    }

    /// <summary>Verifies an object, and decrypts it in place.</summary>
    /// <returns>The payload.</returns>
    /// <exception cref="InvalidDataException">It cannot be used; the message continues a sentence about the object.</exception>
    public static ReadOnlyMemory<byte> Open(string name, Memory<byte> whole, BackupKeys keys)
    {
        const string Altered = "it is truncated or altered";
        if (whole.Length < Overhead || !whole.Span.StartsWith(Magic))
        {
            throw new InvalidDataException(
                whole.Length >= Overhead && whole.Span.StartsWith(Magic[..^1]) ? "it is damaged, or a later release has written it" : Altered);
        }

        var header = whole.Span[..HeaderBytes];
        var payload = whole[HeaderBytes..^TagBytes];
        var key = keys.Find(BinaryPrimitives.ReadUInt32BigEndian(header[KeyOffset..]));
        if (key.Length == 0)
        {
            Span<byte> expected = stackalloc byte[TagBytes];
            WriteChecksum(Associated(name, header), payload.Span, expected);
            return expected.SequenceEqual(whole.Span[^TagBytes..]) ? payload : throw new InvalidDataException($"{Altered}: its checksum does not match");
        }

        try
        {
            using var cipher = new AesGcm(key, TagBytes);
            cipher.Decrypt(header[NonceOffset..], payload.Span, whole.Span[^TagBytes..], payload.Span, Associated(name, header));
            return payload;
        }
        catch (AuthenticationTagMismatchException mismatch)
        {
            throw new InvalidDataException($"{Altered}: its authentication tag does not match", mismatch);
        }
    }

    private static byte[] Associated(string name, ReadOnlySpan<byte> header) => [.. header, .. Encoding.UTF8.GetBytes(name)];

    private static void WriteChecksum(byte[] associated, ReadOnlySpan<byte> payload, Span<byte> tag)
    {
        tag.Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(tag, Crc32C.Append(Crc32C.Compute(associated), payload));
    }
}
