using System.Globalization;

namespace Kv.Persistence.Incremental;

/// <summary>A manifest's description of a segment: an immutable file with the records of a range of revisions.</summary>
/// <param name="First">Revision of the first record.</param>
/// <param name="Last">Revision of the last record.</param>
/// <param name="Records">Number of records, dead ones included.</param>
/// <param name="Weight">Size of these records as the store counts it, which is that of a bbolt file.</param>
/// <param name="IndexOffset">Offset of the index in the file.</param>
/// <param name="IndexBytes">Length of the index, which ends the file.</param>
/// <param name="IndexChecksum">CRC-32C of the index. The index has the checksums of the values, so this covers the whole file.</param>
internal sealed record SegmentInfo(RecordId First, RecordId Last, int Records, long Weight, long IndexOffset, int IndexBytes, uint IndexChecksum)
{
    /// <summary>Suffix of a segment's file name.</summary>
    public const string Suffix = ".kvseg";

    /// <summary>The records that compactions have removed since the file was written.</summary>
    public DeadRecords Dead { get; init; } = DeadRecords.None;

    /// <summary>The file's name. It follows from the content, so a segment has the same name on every member that has it.</summary>
    public string Name => string.Create(CultureInfo.InvariantCulture, $"{First.Main:x16}-{Records:x8}-{IndexChecksum:x8}{Suffix}");

    /// <summary>Length of the file.</summary>
    public long Bytes => IndexOffset + IndexBytes;

    /// <summary>Number of records that are not dead.</summary>
    public int LiveRecords => Records - Dead.Count;

    /// <summary>Weight of the records that are not dead.</summary>
    public long LiveWeight => Weight - Dead.Weight;
}
