namespace Kv.Actors.ContinuousBackups;

/// <summary>The content and the condition of one timeline.</summary>
/// <param name="Location">The URL or path of its folder.</param>
/// <param name="Ranges">The states that can be restored, oldest first. They need no object that is known to be unusable.</param>
/// <param name="Problems">A sentence for each unusable object and each missing key.</param>
internal sealed record TimelineReport(TimelineName Name, string Location, IReadOnlyList<TimelineReport.Range> Ranges, IReadOnlyList<string> Problems)
{
    /// <summary>The newest base that could be read; null if there is none.</summary>
    public BaseContent? NewestBase { get; init; }

    /// <summary>The ids of the keys that the bases are encrypted with, in the order of their first use.</summary>
    public IReadOnlyList<uint> Keys { get; init; } = [];

    /// <summary>The number of bases, and the size of their manifests and segments.</summary>
    public (int Count, long Bytes) Bases { get; init; }

    /// <summary>The number and the size of the log objects.</summary>
    public (int Count, long Bytes) Log { get; init; }

    /// <summary>The newest point that the cluster has read back; null if there is none, or if it is in none of the ranges.</summary>
    public VerifiedPoint? Verified { get; init; }

    /// <summary>Why the cluster does not delete expired objects; null if no reason is known.</summary>
    public string? NotDeleted { get; init; }

    /// <summary>The state that the newest range was replayed to; null if it was not.</summary>
    public (long Revision, long Keys)? Replayed { get; init; }

    /// <summary>States without a gap between them.</summary>
    /// <param name="Bases">The number of its usable bases.</param>
    /// <param name="Gap">Why the states after it cannot be restored; null if the timeline ends with it.</param>
    internal sealed record Range(BackupPosition Start, BackupPosition End, int Bases, string? Gap);
}
