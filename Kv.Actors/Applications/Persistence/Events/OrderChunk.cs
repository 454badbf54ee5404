using System.Text;

namespace Kv.Actors.Events;

/// <summary>An event's entry in the order index.</summary>
/// <param name="Position">Its offset (<see cref="EventPosition"/>).</param>
/// <param name="Name">The persistence id as it is in keys.</param>
internal readonly record struct OrderEntry(long Position, byte[] Name, long SequenceNr) : IComparable<OrderEntry>
{
    /// <summary>The revision that created the event.</summary>
    public long Revision => EventPosition.RevisionOf(Position);

    /// <summary>Orders by position. Entries whose place in their transaction is still 0 are ordered by id and sequence number.</summary>
    public int CompareTo(OrderEntry other)
    {
        if (Position != other.Position)
        {
            return Position.CompareTo(other.Position);
        }

        var byName = Name.AsSpan().SequenceCompareTo(other.Name);
        return byName != 0 ? byName : SequenceNr.CompareTo(other.SequenceNr);
    }

    /// <summary>Writes the entry as a difference from the entry before it.</summary>
    public void Write(BinaryWriter writer, OrderEntry before)
    {
        var isSame = Name.AsSpan().SequenceEqual(before.Name);
        writer.Write7BitEncodedInt64(Position - before.Position);
        writer.Write7BitEncodedInt(isSame ? 0 : Name.Length);
        writer.Write(isSame ? [] : Name.AsSpan());
        writer.Write7BitEncodedInt64(SequenceNr);
    }

    /// <summary>Reads the entry after another one.</summary>
    public static OrderEntry Read(BinaryReader reader, OrderEntry before)
    {
        var position = before.Position + reader.Read7BitEncodedInt64();
        var length = reader.Read7BitEncodedInt();
        var name = length switch
        {
            0 => before.Name,
            _ when length <= EventKeys.MaxEscapedBytes => reader.ReadBytes(length),
            _ => null,
        };
        return new(position, name ?? throw new FormatException("An entry has no valid persistence id."), reader.Read7BitEncodedInt64());
    }
}

/// <summary>A value of the order index: the entries of one or more whole revisions, in order.</summary>
/// <remarks><code>
///  version           1       01
///  for each entry:
///    position        1 to 9  minus the position before it
///    id              1 + n   length and bytes; length 0 repeats the id before it
///    sequence number 1 to 9
/// </code>Variable-length numbers use seven bits per byte, least significant first.</remarks>
internal static class OrderChunk
{
    private const byte Version = 1;

    public static byte[] Encode(IEnumerable<OrderEntry> entries)
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(Version);
        var before = default(OrderEntry);
        foreach (var entry in entries)
        {
            entry.Write(writer, before);
            before = entry;
        }

        return stream.ToArray();
    }

    /// <summary>Decodes a key's value.</summary>
    /// <exception cref="InvalidDataException">The value is not a chunk, or a later release wrote it.</exception>
    public static List<OrderEntry> Decode(EventStoreEntry chunk)
    {
        using var stream = new MemoryStream(chunk.Value.ToArray(), writable: false);
        using var reader = new BinaryReader(stream);
        try
        {
            if (reader.ReadByte() is var version and not Version)
            {
                throw new FormatException($"It has version {version}, and this program reads version {Version}.");
            }

            var entries = new List<OrderEntry>();
            while (stream.Position < stream.Length)
            {
                entries.Add(OrderEntry.Read(reader, entries.Count > 0 ? entries[^1] : default));
            }

            return entries;
        }
        catch (Exception broken) when (broken is EndOfStreamException or FormatException or ArgumentException)
        {
            throw new InvalidDataException(
                $"The key {Encoding.UTF8.GetString(chunk.Key.Span)} is not part of the index of all events: {broken.Message} "
                    + "If no later release has written it, delete it and the key %order among the events. The next query then rebuilds the index.", broken);
        }
    }
}
