namespace Kv.Persistence.Incremental;

/// <summary>The revision of a record, which identifies it and orders it among the others.</summary>
internal readonly record struct RecordId(long Main, int Sub) : IComparable<RecordId>
{
    /// <inheritdoc/>
    public int CompareTo(RecordId other) => Main != other.Main ? Main.CompareTo(other.Main) : Sub.CompareTo(other.Sub);
}

/// <summary>The fields of a record besides its key and value.</summary>
/// <param name="Id">Its revision.</param>
/// <param name="CreateRevision">Main revision of the first put of the key's generation.</param>
/// <param name="Version">Puts in that generation; 0 for a tombstone, which has no other fields.</param>
/// <param name="Lease">Id of the attached lease; 0 for none.</param>
/// <param name="ValueLength">Bytes of the value.</param>
/// <param name="ValueChecksum">CRC-32C of the value.</param>
internal readonly record struct RecordFields(RecordId Id, long CreateRevision, long Version, long Lease, int ValueLength, uint ValueChecksum);
