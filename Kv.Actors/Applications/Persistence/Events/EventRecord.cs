using System.Text;

namespace Kv.Actors.Events;

/// <summary>An event or a snapshot as it is stored: the payload's bytes, and what is needed to read them again.</summary>
/// <param name="WriterGuid">The incarnation of the persistent actor that wrote it.</param>
/// <param name="Timestamp">Time of the write, in ticks of UTC.</param>
/// <param name="SerializerId">Akka's id of the payload's serializer.</param>
/// <param name="PayloadManifest">The payload's type, as the serializer names it.</param>
/// <param name="Manifest">The event adapter's manifest.</param>
/// <param name="Tags">The tags by which it is found.</param>
/// <remarks><code>
///  field             size    example
///  version           1       01
///  section           1 to 9  00         the section of the tag index that it is in; 0 without tags
///  timestamp         8       ticks, little-endian
///  writer            17      01 and a GUID; or 00 and a text with its length
///  serializer id     1 to 5  01
///  payload manifest  1 + n   length and UTF-8
///  manifest          1 + n
///  tags              1 + …   their number, then each with its length
///  payload           rest
/// </code>Variable-length numbers use seven bits per byte, least significant first.</remarks>
internal sealed record EventRecord(
    string WriterGuid, long Timestamp, int SerializerId, string PayloadManifest, string Manifest, IReadOnlyList<string> Tags, ReadOnlyMemory<byte> Payload)
{
    private const byte Version = 1;
    private const int HeadBytes = 96;

    public static EventRecord Empty { get; } = new("", 0, 0, "", "", [], default);

    /// <summary>The section of the tag index that the event is in; 0 without tags.</summary>
    public long Section { get; init; }

    /// <summary>Approximate size when encoded.</summary>
    public int Bytes => HeadBytes + PayloadManifest.Length + Payload.Length;

    public ReadOnlyMemory<byte> Encode()
    {
        using var stream = new MemoryStream(Bytes);
        using var writer = new BinaryWriter(stream, Encoding.UTF8, leaveOpen: true);
        writer.Write(Version);
        writer.Write7BitEncodedInt64(Section);
        writer.Write(Timestamp);
        if (Guid.TryParseExact(WriterGuid, "D", out var guid) && !WriterGuid.AsSpan().ContainsAnyInRange('A', 'F'))
        {
            Span<byte> bytes = stackalloc byte[16];
            _ = guid.TryWriteBytes(bytes);
            writer.Write(true);
            writer.Write(bytes);
        }
        else
        {
            writer.Write(false);
            writer.Write(WriterGuid);
        }

        writer.Write7BitEncodedInt(SerializerId);
        writer.Write(PayloadManifest);
        writer.Write(Manifest);
        writer.Write7BitEncodedInt(Tags.Count);
        foreach (var tag in Tags)
        {
            writer.Write(tag);
        }

        writer.Write(Payload.Span);
        writer.Flush();
        return stream.GetBuffer().AsMemory(0, (int)stream.Length);
    }

    /// <summary>Decodes a record.</summary>
    /// <param name="value">The key's value. The payload is a slice of it, not a copy.</param>
    /// <param name="key">The key, for error messages.</param>
    /// <exception cref="InvalidDataException">The value is not a record, or a later release wrote it.</exception>
    public static EventRecord Decode(ReadOnlyMemory<byte> value, ReadOnlySpan<byte> key)
    {
        try
        {
            using var stream = System.Runtime.InteropServices.MemoryMarshal.TryGetArray(value, out var array)
                ? new MemoryStream(array.Array!, array.Offset, array.Count, writable: false)
                : new MemoryStream(value.ToArray(), writable: false);
            using var reader = new BinaryReader(stream, Encoding.UTF8);
            if (reader.ReadByte() is var version and not Version)
            {
                throw new InvalidDataException(
                    $"The key {Encoding.UTF8.GetString(key)} has an event of version {version}, and this program reads version {Version}: "
                        + "it was written by a later release, or is not an event.");
            }

            var (section, timestamp) = (reader.Read7BitEncodedInt64(), reader.ReadInt64());
            var writer = reader.ReadBoolean() ? new Guid(reader.ReadBytes(16)).ToString("D") : reader.ReadString();
            var (serializer, payloadManifest, manifest) = (reader.Read7BitEncodedInt(), reader.ReadString(), reader.ReadString());
            var tags = new string[Math.Min(reader.Read7BitEncodedInt(), value.Length)];
            for (var i = 0; i < tags.Length; i++)
            {
                tags[i] = reader.ReadString();
            }

            return new EventRecord(writer, timestamp, serializer, payloadManifest, manifest, tags, value[(int)stream.Position..]) { Section = section };
        }
        catch (Exception broken) when (broken is EndOfStreamException or FormatException or ArgumentException or OverflowException)
        {
            throw new InvalidDataException($"The key {Encoding.UTF8.GetString(key)} does not hold a valid event: {broken.Message}", broken);
        }
    }
}
