namespace Kv.Actors.Events;

/// <summary>An event as it is read.</summary>
/// <param name="Offset">Its position in the query's result: the position among all events or those with a tag, or the sequence number.</param>
internal readonly record struct StoredEvent(string Id, long SequenceNr, long Offset, EventRecord Record)
{
    /// <summary>Whether the query has no further event of the same transaction.</summary>
    public bool EndsRevision { get; init; }

    /// <summary>Why its value cannot be decoded, so that its record is empty; usually null. A projection may skip such an event.</summary>
    public InvalidDataException? Damage { get; init; }

    /// <summary>The offset of a projection that has handled it. The end of a revision shows that none of its events is needed any more.</summary>
    public long HandledOffset => EndsRevision ? EventPosition.EndOf(EventPosition.RevisionOf(Offset)) : Offset;
}
