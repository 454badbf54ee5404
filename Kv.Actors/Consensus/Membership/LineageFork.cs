namespace Kv.Actors.Membership;

/// <summary>The end of a replaced lineage, as far as the restore or recovery that replaced it could see.</summary>
/// <param name="Lineage">The id of the replaced lineage.</param>
/// <param name="Revision">Its highest revision.</param>
internal readonly record struct LineageFork(ulong Lineage, long Revision)
{
    /// <summary>Its highest log index, which leases and users raise too; 0 if it is unknown, as in the lineages of release 0.2.0.</summary>
    public ulong Index { get; init; }

    /// <summary>
    /// Entries after <see cref="Index"/> are replaced too if they were applied by this time, in Unix milliseconds: they were only stored too late for the
    /// restore. Null stands for the creation of the new lineage.
    /// </summary>
    public long? Time { get; init; }

    /// <summary>The last time at which its continuous backup showed it serving, by its own clocks, in Unix milliseconds; null if it is unknown.</summary>
    /// <remarks>A later time in that backup shows that it went on, even if nothing was written.</remarks>
    public long? ServedAt { get; init; }

    /// <summary>Returns the fork that replaces all that this one and another one of the same lineage replace.</summary>
    public LineageFork Merge(LineageFork other) => new(Lineage, Math.Max(Revision, other.Revision))
    {
        Index = Math.Max(Index, other.Index),
        Time = LaterIfBoth(Time, other.Time),
        ServedAt = LaterIfBoth(ServedAt, other.ServedAt),
    };

    private static long? LaterIfBoth(long? one, long? other) => one is null || other is null ? null : Math.Max(one.Value, other.Value);
}
