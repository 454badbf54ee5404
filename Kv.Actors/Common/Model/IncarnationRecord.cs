using System.Collections.Immutable;
using Kv.Persistence.Io;

namespace Kv.Actors.Model;

/// <summary>
/// The incarnations that a member's data directory remembers, its own and those of other members, and whether the directory may be an old copy.
/// </summary>
/// <remarks>
/// A directory that was rolled back (an old disk image, a restored backup) knows fewer incarnations than the other members do. In a copied directory, the
/// record names a different file than the one that holds it (<see cref="FileIdentity"/>), or the directory's creation time differs from the recorded one.
/// </remarks>
/// <param name="Incarnations">
/// This member's latest incarnations, ascending, at most <see cref="MaxIncarnations"/>; the last is the current one. A long-running incarnation periodically
/// adds a rollback marker, a number like that of an incarnation, so that an older copy of the disk can be detected.
/// </param>
/// <param name="DirectoryMadeAt">When the data directory was created, in UTC ticks.</param>
/// <param name="Doubt">
/// Why this member may have lost votes and acknowledgements, as a clause for the log; null if there is no such reason. It survives restarts until a record
/// without it is saved.
/// </param>
/// <param name="Peers">The latest incarnations and rollback markers heard of, by member; ascending, at most <see cref="MaxIncarnations"/> each.</param>
public sealed record IncarnationRecord(
    ImmutableArray<ulong> Incarnations, long DirectoryMadeAt, string? Doubt, ImmutableSortedDictionary<ulong, ImmutableArray<ulong>> Peers)
{
    /// <summary>
    /// The doubt of an initial member of a cluster with several members: it cannot know whether it bootstrapped the cluster before and lost its data. The
    /// others either know, or are also at their first start.
    /// </summary>
    public const string FirstStart = "it has no data, and may have had some before";

    /// <summary>The doubt of an initial member that starts late, and that has not served yet according to the others.</summary>
    internal const string LateStart = "it has no data, and comes later than the others";

    /// <summary>
    /// The number of incarnations and rollback markers remembered for each member. An incarnation older than all of these counts as known, so they must reach
    /// back further than any disk image that may be restored.
    /// </summary>
    public const int MaxIncarnations = 512;

    /// <summary>
    /// Smallest distance between two incarnations. Ids of requests and leases are counted from the incarnation's number, 256 for each unit, so this
    /// leaves an incarnation a billion of them.
    /// </summary>
    /// <remarks>
    /// This matters if the clock is behind, as on a machine that sets it only after booting. The time is added so that a disk that was rolled back does not
    /// reuse the number of an incarnation that it has lost, which would go unnoticed.
    /// </remarks>
    private const ulong MinStep = 1 << 22;

    /// <summary>
    /// The incarnation recorded next to the log, which may be on another disk. A mismatch means that one of the two disks was rolled back. 0 for none.
    /// </summary>
    public ulong LogIncarnation { get; init; }

    /// <summary>The file that records that incarnation.</summary>
    internal FileIdentity LogFile { get; init; }

    /// <summary>
    /// Term and index of the last entry of the shortest log that this member may vote for, as its own has lost entries that it had
    /// acknowledged; both 0 if nothing is missing.
    /// </summary>
    public (ulong Term, ulong Index) LeastLogForVote { get; init; }

    /// <summary>
    /// The term in which this member resumed although a majority had lost votes or acknowledgements, or had yet to bootstrap the cluster; 0 once a leader has
    /// committed an entry since. Until then it cannot end another member's doubt.
    /// </summary>
    public ulong LossyTerm { get; init; }

    /// <summary>The revision that the store has yet to be raised to, because acknowledged writes may be lost; 0 for none.</summary>
    internal ulong NeededRevision { get; init; }

    /// <summary>
    /// After a graceful stop, the commit index in the log, beyond which the member has never served a write; otherwise 0. The next incarnation drops it.
    /// </summary>
    internal ulong StoppedAt { get; init; }

    /// <summary>The last rollback marker that each other member has had saved here in order to end a doubt.</summary>
    internal ImmutableSortedDictionary<ulong, ulong> Fences { get; init; } = ImmutableSortedDictionary<ulong, ulong>.Empty;

    /// <summary>The current incarnation; higher than the one before, whatever the clock says.</summary>
    public Incarnation Current => new(Incarnations[^1]);

    /// <summary>Whether this is the doubt of an initial member without data.</summary>
    internal static bool IsFirstStart(string? doubt) => doubt is FirstStart or LateStart;

    /// <summary>Creates the record of a member that has never run before.</summary>
    public static IncarnationRecord First(Incarnation incarnation) =>
        new([incarnation.Value], 0, null, ImmutableSortedDictionary<ulong, ImmutableArray<ulong>>.Empty);

    /// <summary>Creates the record of the incarnation that begins now.</summary>
    /// <param name="previous">The record of the incarnation before; null if there is none.</param>
    /// <param name="now">The incarnation's number by the clock.</param>
    /// <param name="directoryMadeAt">When the data directory was created, in UTC ticks.</param>
    /// <param name="isFirst">The member has no identity yet, so it has promised nothing that it could have forgotten.</param>
    /// <param name="logIncarnation">The incarnation that is recorded next to the log; 0 if there is none.</param>
    public static IncarnationRecord Next(IncarnationRecord? previous, Incarnation now, long directoryMadeAt, bool isFirst, ulong logIncarnation = 0) =>
        Next(previous, now, directoryMadeAt, isFirst, logIncarnation, logFile: default, isCopied: false);

    /// <summary>Creates the record of the incarnation that begins now, in a directory whose files reveal whether they are copies.</summary>
    /// <param name="previous">The record of the incarnation before; null if there is none.</param>
    /// <param name="now">The incarnation's number by the clock.</param>
    /// <param name="directoryMadeAt">When the data directory was created, in UTC ticks.</param>
    /// <param name="isFirst">The member has no identity yet, so it has promised nothing that it could have forgotten.</param>
    /// <param name="logIncarnation">The incarnation that is recorded next to the log; 0 if there is none.</param>
    /// <param name="logFile">The file that records it.</param>
    /// <param name="isCopied">The previous record is not in the file that it was written into.</param>
    internal static IncarnationRecord Next(
        IncarnationRecord? previous, Incarnation now, long directoryMadeAt, bool isFirst, ulong logIncarnation, FileIdentity logFile, bool isCopied)
    {
        var doubt = previous switch
        {
            _ when isFirst => null,
            null => "the record of its earlier runs is missing",
            _ when isCopied || previous.DirectoryMadeAt != directoryMadeAt => "its data directory was copied or restored since its last run",
            _ when !previous.IsWith(logIncarnation) => "the log and the data directory are of different runs: one of them was put back to an earlier state",
            _ when logIncarnation == previous.LogIncarnation && logFile.IsOtherThan(previous.LogFile) =>
                "its log's directory was copied or restored since its last run",
            _ => previous.Doubt,
        };
        var earlier = previous is null || isFirst ? [] : previous.Incarnations;
        var incarnation = earlier.IsEmpty || now.Value > earlier[^1] ? now.Value : earlier[^1] + MinStep + (now.Value % MinStep);
        return new IncarnationRecord([.. earlier.TakeLast(MaxIncarnations - 1), incarnation], directoryMadeAt, doubt, previous?.Peers ?? First(now).Peers)
        {
            LogIncarnation = logIncarnation,
            LogFile = logFile,
            LeastLogForVote = isFirst ? default : previous?.LeastLogForVote ?? default,
            LossyTerm = isFirst ? 0 : previous?.LossyTerm ?? 0,
            NeededRevision = isFirst ? 0 : previous?.NeededRevision ?? 0,
            Fences = previous?.Fences ?? ImmutableSortedDictionary<ulong, ulong>.Empty,
        };
    }

    /// <summary>
    /// Whether the incarnation recorded beside the log fits this record: it is the one recorded here last, or the current one if a crash
    /// prevented recording that here.
    /// </summary>
    private bool IsWith(ulong logIncarnation) => logIncarnation == LogIncarnation || (logIncarnation == Current.Value && LogIncarnation < logIncarnation);

    /// <summary>Whether both records are equal.</summary>
    public bool Equals(IncarnationRecord? other) =>
        other is not null && DirectoryMadeAt == other.DirectoryMadeAt && LogIncarnation == other.LogIncarnation
            && LogFile == other.LogFile && Doubt == other.Doubt && StoppedAt == other.StoppedAt && NeededRevision == other.NeededRevision
        && LeastLogForVote == other.LeastLogForVote && LossyTerm == other.LossyTerm && Incarnations.AsSpan().SequenceEqual(other.Incarnations.AsSpan())
        && Fences.SequenceEqual(other.Fences) && Peers.Count == other.Peers.Count
        && Peers.All(peer => other.Peers.TryGetValue(peer.Key, out var incarnations) && incarnations.AsSpan().SequenceEqual(peer.Value.AsSpan()));

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Current, Incarnations.Length, Doubt, Peers.Count);
}
