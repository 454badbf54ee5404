using System.Buffers.Binary;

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
    /// <param name="revision">Revision of the key in the tag's index.</param>
    /// <param name="place">The key's value.</param>
    /// <exception cref="InvalidDataException">The value is not a valid index.</exception>
    public static long Of(long revision, ReadOnlySpan<byte> place) =>
        place.Length == sizeof(int) && BinaryPrimitives.ReadInt32BigEndian(place) is >= 0 and <= MaxPlace and var number
            ? (revision << PlaceBits) | (long)number
            : throw new InvalidDataException($"A key at revision {revision} is not a tag index entry: another client has written it.");

    /// <summary>The revision of a position.</summary>
    public static long RevisionOf(long position) => position >> PlaceBits;

    /// <summary>The first position of a revision.</summary>
    public static long StartOf(long revision) => revision << PlaceBits;

    /// <summary>The last position of a revision.</summary>
    public static long EndOf(long revision) => (revision << PlaceBits) | MaxPlace;
}
