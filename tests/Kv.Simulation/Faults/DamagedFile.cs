namespace Kv.Simulation.Faults;

/// <summary>The kinds of damage that <see cref="FileDamage"/> does.</summary>
internal enum DamagedFile
{
    /// <summary>The manifest of the newest checkpoint.</summary>
    NewestManifest,

    /// <summary>The manifest of the checkpoint that a start falls back to.</summary>
    OlderManifest,

    /// <summary>The manifest of a leader's snapshot.</summary>
    ReceivedManifest,

    /// <summary>A segment's header or values.</summary>
    SegmentValues,

    /// <summary>A segment's index.</summary>
    SegmentIndex,

    /// <summary>A segment is deleted.</summary>
    MissingSegment,

    /// <summary>A segment loses its end.</summary>
    TruncatedSegment,

    /// <summary>An intact segment gets the marker of a failed read.</summary>
    FalseMarker,

    /// <summary>The file <c>kvactors-created</c> is changed, truncated or deleted.</summary>
    CreationRecord,

    /// <summary>The marker of a failed read is deleted before the next start.</summary>
    LostMarker,

    /// <summary>A partly received segment, after its receiver was killed.</summary>
    PartialSegment,

    /// <summary>The manifest of a partly received snapshot, after its receiver was killed.</summary>
    PartialManifest,
}
