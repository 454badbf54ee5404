using System.Buffers;
using System.Buffers.Binary;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;

namespace Kv.Persistence.Incremental;

/// <summary>Reads and writes the list of segments in a manifest.</summary>
/// <remarks><code>
///  bucket segments   position in the list, 4 bytes big-endian  →  varints: first revision, last revision, records, weight, index offset, index bytes,
///                                                                 index checksum, dead records, dead weight; then the dead records' revisions
/// </code>
/// The segments are in revision order, and their ranges do not overlap.
/// </remarks>
internal static class SegmentManifest
{
    private const long MaxBytes = 1L << 50;

    private static ReadOnlySpan<byte> Bucket => "segments"u8;

    /// <summary>Writes the bucket.</summary>
    public static void Write(BoltWriter writer, IReadOnlyList<SegmentInfo> segments)
    {
        Span<byte> key = stackalloc byte[sizeof(int)];
        var value = new ArrayBufferWriter<byte>();
        writer.BeginBucket(Bucket);
        for (var i = 0; i < segments.Count; i++)
        {
            var segment = segments[i];
            value.ResetWrittenCount();
            Varint.Write(value, segment.First, 0);
            Varint.Write(value, segment.Last, segment.First.Main);
            foreach (var number in (ReadOnlySpan<long>)
                [segment.Records, segment.Weight, segment.IndexOffset, segment.IndexBytes, segment.IndexChecksum, segment.Dead.Count, segment.Dead.Weight])
            {
                Varint.Write(value, (ulong)number);
            }

            value.Write(segment.Dead.Encoded);
            BinaryPrimitives.WriteInt32BigEndian(key, i);
            writer.Add(key, value.WrittenSpan);
        }

        writer.EndBucket();
    }

    /// <summary>Reads the bucket.</summary>
    /// <exception cref="DamagedFileException">It is missing or malformed.</exception>
    public static List<SegmentInfo> Read(BoltReader reader)
    {
        var bucket = reader.Bucket(Bucket) ?? throw new DamagedFileException(reader.Name, 0, "its list of segments is missing");
        var cursor = reader.Open(bucket);
        var segments = new List<SegmentInfo>();
        try
        {
            while (cursor.MoveNext())
            {
                var segment = Decode(cursor.Value);
                if (segments is [.., var previous] && previous.Last.CompareTo(segment.First) >= 0)
                {
                    throw new InvalidDataException("it overlaps the previous one");
                }

                segments.Add(segment);
            }
        }
        catch (InvalidDataException bad)
        {
            throw new DamagedFileException(reader.Name, 0, $"segment {segments.Count} of its list is malformed: {bad.Message}", bad);
        }

        return segments;
    }

    /// <summary>Decodes one entry of the list.</summary>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    internal static SegmentInfo Decode(ReadOnlySpan<byte> value)
    {
        var at = 0;
        var first = Varint.ReadId(value, ref at, 0);
        var segment = new SegmentInfo(
            first,
            Last: Varint.ReadId(value, ref at, first.Main),
            Records: (int)Varint.Read(value, ref at, int.MaxValue),
            Weight: Varint.Read(value, ref at, MaxBytes),
            IndexOffset: Varint.Read(value, ref at, MaxBytes),
            IndexBytes: (int)Varint.Read(value, ref at, Array.MaxLength),
            IndexChecksum: (uint)Varint.Read(value, ref at, uint.MaxValue));
        var count = (int)Varint.Read(value, ref at, segment.Records);
        var weight = Varint.Read(value, ref at, segment.Weight);
        return segment with { Dead = new DeadRecords(value[at..].ToArray(), count, weight) };
    }
}
