using System.Buffers.Binary;
using System.Text;

namespace Kv.Actors.Events;

/// <summary>
/// The position of an event among all events, or all with a tag: the revision of its transaction and its index within the transaction. A projection stores
/// it as its offset.
/// </summary>
internal static class EventPosition
{
    /// <summary>Largest number of tagged events in one transaction.</summary>
    public const int MaxPlace = ushort.MaxValue;

    private const int PlaceBits = 16;

    /// <summary>The position as one number: <c>revision × 65536 + place</c>.</summary>
    /// <param name="tagged">A key in a tag's index, whose value is the place.</param>
    /// <exception cref="InvalidDataException">The value is not a valid index.</exception>
    public static long Of(EventStoreEntry tagged) =>
        tagged.Value.Length == sizeof(int) && BinaryPrimitives.ReadInt32BigEndian(tagged.Value.Span) is >= 0 and <= MaxPlace and var number
            ? (tagged.ModRevision << PlaceBits) | (long)number
            : throw new InvalidDataException(
                $"The key {Encoding.UTF8.GetString(tagged.Key.Span)} is not a tag index entry: another client has written it. "
                    + "Delete it with etcdctl del. If it names an event, queries of this tag then skip that event.");

    /// <summary>The revision of a position.</summary>
    public static long RevisionOf(long position) => position >> PlaceBits;

    /// <summary>The first position of a revision.</summary>
    public static long StartOf(long revision) => revision << PlaceBits;

    /// <summary>The last position of a revision.</summary>
    public static long EndOf(long revision) => (revision << PlaceBits) | MaxPlace;
}
