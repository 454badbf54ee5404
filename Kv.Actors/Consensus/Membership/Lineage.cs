using System.Collections.Immutable;
using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>The event that began a lineage. The numbers are stored and never change.</summary>
internal enum LineageOrigin
{
    /// <summary>The data comes from a release without lineages, and gets a lineage once all members are upgraded.</summary>
    Update = 0,

    /// <summary>An empty cluster was bootstrapped.</summary>
    Bootstrap = 1,

    /// <summary>Members that started without data restored the backup in their settings.</summary>
    RestoreAtStart = 2,

    /// <summary>An operator restored a backup with <c>kvactors recover</c> or <c>etcdutl snapshot restore</c>.</summary>
    Restore = 3,

    /// <summary>An operator forced a new cluster from one member's data.</summary>
    Forced = 4,
}

/// <summary>
/// One history of a cluster. Every bootstrap, restore and forced new cluster starts a new one, although cluster and member ids may stay the same.
/// </summary>
/// <remarks>
/// A new lineage is pending until its first leader commits it with a random id. From then on it is part of the replicated state, and
/// so of checkpoints and backups.
/// <code>
///  bootstrap                 id 5c…  ancestors ()
///  restore of its backup     id 9e…  ancestors (5c…)
///  forced new cluster        id 31…  ancestors (9e… 5c…)
/// </code>
/// </remarks>
/// <param name="Id">Random; 0 while the lineage is pending, and for data that has none.</param>
/// <param name="Origin">How it began.</param>
/// <param name="Basis">See <see cref="LineageTag.Basis"/>.</param>
internal sealed record Lineage(ulong Id, LineageOrigin Origin, ulong Basis)
{
    /// <summary>Number of ancestors that a lineage remembers.</summary>
    public const int MaxAncestors = 64;

    /// <summary>Number of revisions that are skipped if the clock is unusable.</summary>
    public const long RevisionMargin = 1_000_000_000;

    /// <summary>The lineage of data that has none yet: that of releases up to 0.1.0, and of etcd.</summary>
    public static Lineage None { get; } = new(0, LineageOrigin.Update, LineageTag.ReleasedBasis);

    /// <summary>The pending lineage of a member that bootstraps an empty cluster.</summary>
    public static Lineage Empty { get; } = new(0, LineageOrigin.Bootstrap, LineageTag.EmptyBasis);

    /// <summary>Ids of the lineages that this one replaces, nearest first.</summary>
    public ImmutableArray<ulong> Ancestors { get; init; } = [];

    /// <summary>
    /// For each replaced lineage, the end that was known when it was replaced. That lineage may go on elsewhere, or return with an old volume. Nobody has
    /// decided to give up its later entries.
    /// </summary>
    public ImmutableArray<LineageFork> Forks { get; init; } = [];

    /// <summary>The revision that the store is raised to when the lineage begins: <see cref="RevisionAbove"/>. 0 leaves the store as it is.</summary>
    public long FirstRevision { get; init; }

    /// <summary>Whether the revisions before <see cref="FirstRevision"/> are only skipped, so that the older history stays. Since data version 6.</summary>
    public bool KeepsHistory { get; init; }

    /// <summary>Whether the store is compacted at <see cref="FirstRevision"/>.</summary>
    public bool CompactsHistory => FirstRevision > 0 && !KeepsHistory;

    /// <summary>The cluster's id, which a restore on the same machines keeps; 0 while the lineage is pending.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>When the id was generated, in Unix milliseconds by that member's clock, which may have been wrong.</summary>
    public long CreatedAt { get; init; }

    /// <summary>
    /// The cluster token that the member ids were computed with; empty if unknown. Members that were added later do not have it in their flags.
    /// </summary>
    public string Token { get; init; } = "";

    /// <summary>The part that messages carry.</summary>
    public LineageTag Tag => new(Id, Basis);

    /// <summary>Whether an automatic restore has started it on machines that the backup lists. A machine that is down may then have newer data.</summary>
    public bool MayHideNewerData { get; init; }

    /// <summary>Whether the leases that it begins with cannot be renewed, because their holders may have lost writes. Since release 0.5.0.</summary>
    public bool InheritsLeases { get; init; }

    /// <summary>Whether all initial members must have started before this lineage elects a leader.</summary>
    public bool WaitsForAllMembers => IsPending && MayHideNewerData;

    /// <summary>Whether this is a new lineage whose members have not agreed on an id yet.</summary>
    public bool IsPending => Id == 0 && Origin != LineageOrigin.Update;

    /// <summary>Whether it starts from a restored backup and has not served yet.</summary>
    public bool IsPendingRestore => IsPending && Origin is (LineageOrigin.Restore or LineageOrigin.RestoreAtStart);

    /// <summary>Whether it began on empty data directories, without an operator's command.</summary>
    public bool StartedEmpty => Origin is LineageOrigin.Bootstrap or LineageOrigin.RestoreAtStart;

    /// <summary>The id and the origin, for messages.</summary>
    public string Description => Origin switch
    {
        LineageOrigin.Update => $"{this} (data of an earlier release)",
        LineageOrigin.Bootstrap => $"{this} (bootstrapped empty)",
        LineageOrigin.RestoreAtStart => $"{this} (restored by --restore-from)",
        LineageOrigin.Restore => $"{this} (restored by an operator)",
        _ => $"{this} (forced from one member)",
    };

    /// <summary>Computes a first revision that is higher than any revision of earlier lineages, even if their data is gone.</summary>
    /// <remarks>
    /// It is derived from the clock: 100 revisions per millisecond since 2026, which is faster than any cluster writes. If a wrong clock makes that number too
    /// low, the result is the highest known revision plus one billion.
    /// </remarks>
    /// <param name="highest">The highest revision known.</param>
    /// <param name="now">Unix milliseconds.</param>
    public static long RevisionAbove(long highest, long now)
    {
        const long Epoch = 1_767_225_600_000, MaxAge = 200 * 31_557_600_000;       // keeps revisions exact as JavaScript numbers
        var byClock = 100 * Math.Clamp(now - Epoch, 0, MaxAge);
        return byClock > highest ? byClock : highest + RevisionMargin;
    }

    /// <summary>Returns a copy of this lineage that begins from a state which may lack acknowledged writes.</summary>
    /// <param name="highest">The highest revision known; null if the operator keeps the revision.</param>
    /// <param name="now">Unix milliseconds.</param>
    /// <param name="keepsHistory">Whether the history fits into memory, and no client has seen its revisions with other changes.</param>
    public Lineage GoingBack(long? highest, long now, bool keepsHistory) => this with
    {
        FirstRevision = highest is { } known ? RevisionAbove(known, now) : 0,
        KeepsHistory = highest is not null && keepsHistory,
        InheritsLeases = true,
    };

    /// <summary>Whether clients may have seen a state's revisions with other changes, so that its history would mislead their watches.</summary>
    /// <param name="served">The lineages that are known to have served in its place.</param>
    /// <param name="state">The state's lineage.</param>
    /// <param name="revision">The state's revision.</param>
    public static bool HaveReused(IEnumerable<Lineage> served, Lineage state, long revision) => served.Any(other =>
    {
        var isSameOrOlder = other.Id == state.Id || state.Ancestors.Contains(other.Id);
        var isRelated = other.Ancestors.Contains(state.Id) || other.Ancestors.Intersect(state.Ancestors).Any();
        var hasSkippedThem = isRelated && other.FirstRevision > revision;
        return other.Id != 0 && !isSameOrOlder && !hasSkippedThem;
    });

    /// <summary>Computes a term for the first election that is higher than any term of earlier lineages; 0 if the terms simply continue.</summary>
    /// <remarks>Clients such as Patroni ignore a member whose term is below one that they have seen with the same cluster id.</remarks>
    /// <param name="lastTerm">The term of the last log entry: 1 after a restore, and etcd's own after a conversion.</param>
    /// <param name="takesOver">Whether the cluster takes over from an etcd. With the default peer URL, both have the same cluster id.</param>
    /// <param name="now">Unix milliseconds.</param>
    public ulong FirstTerm(ulong lastTerm, bool takesOver, long now)
    {
        var beginsWithCopy = lastTerm <= 1 && (IsPendingRestore || takesOver);
        var mayHaveMissedTerms = beginsWithCopy || (IsPending && Origin == LineageOrigin.Forced);
        return mayHaveMissedTerms ? (ulong)Math.Max(FirstRevision, RevisionAbove(highest: 0, now)) : 0;
    }

    /// <summary>Whether this lineage is known to have replaced another. Any restore or forced new cluster replaces data that has no lineage.</summary>
    public bool Replaces(Lineage other) =>
        other.Id == 0 ? !other.IsPending && Origin is not (LineageOrigin.Update or LineageOrigin.Bootstrap) : Ancestors.Contains(other.Id);

    /// <summary>Whether this lineage has replaced a revision of another one. See <see cref="Forks"/>.</summary>
    public bool Replaces(Lineage other, long revision) => Replaces(other) && !Forks.Any(fork => fork.Lineage == other.Id && fork.Revision < revision);

    /// <summary>Returns the fork from a replaced lineage. If none was recorded, its revision and its index are 0.</summary>
    /// <remarks>Its time is null only if the creation of this lineage is unknown too.</remarks>
    public LineageFork ForkFrom(ulong replaced) => WithTime(Forks.FirstOrDefault(fork => fork.Lineage == replaced, new LineageFork(replaced, 0)));

    /// <summary>Returns a copy of this lineage that replaces another one up to a revision. If it already replaces a later revision, that stays.</summary>
    public Lineage Replacing(Lineage other, long revision) => Replacing(other, new LineageFork(other.Id, revision));

    /// <summary>Returns a copy of this lineage that replaces another one up to a fork. If it already replaces later entries, that stays.</summary>
    public Lineage Replacing(Lineage other, LineageFork fork) => WithForks([fork]).Replacing(other);

    /// <summary>Returns a copy of this lineage whose ancestors also include the given lineages and their ancestors.</summary>
    public Lineage Replacing(params IReadOnlyList<Lineage> others) => WithForks(others.SelectMany(static other => other.Forks.Select(other.WithTime))) with
    {
        Ancestors =
        [
            .. others.Select(static other => other.Id).Concat(Ancestors).Concat(others.SelectMany(static other => other.Ancestors))
                .Where(static id => id != 0).Distinct().Take(MaxAncestors),
        ],
    };

    /// <summary>
    /// Whether a member with this tag may belong to this lineage. It does if both have the same id; before that, if both began with the same state.
    /// </summary>
    public bool Matches(LineageTag other)
    {
        if (Id != 0 && other.Id != 0)
        {
            return Id == other.Id;
        }

        // Members of a release without lineages may take part in a bootstrap. Such a cluster gets its lineage when they are upgraded.
        var isMixedBootstrap = (Tag == Empty.Tag && other.Basis == LineageTag.ReleasedBasis) || (other == Empty.Tag && Basis == LineageTag.ReleasedBasis);
        return isMixedBootstrap || (Basis == other.Basis && !Ancestors.Contains(other.Id));
    }

    /// <inheritdoc/>
    public bool Equals(Lineage? other) =>
        other is not null
            && (Tag, Origin, FirstRevision, Cluster, CreatedAt, Token) == (
                other.Tag, other.Origin, other.FirstRevision, other.Cluster, other.CreatedAt, other.Token)
        && Ancestors.SequenceEqual(other.Ancestors) && Forks.SequenceEqual(other.Forks) && MayHideNewerData == other.MayHideNewerData
        && (InheritsLeases, KeepsHistory) == (other.InheritsLeases, other.KeepsHistory);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Id, Basis);

    /// <summary>Formats the id as 16 hex digits; <c>pending</c> or <c>none</c> without one.</summary>
    public override string ToString()
    {
        if (Id != 0)
        {
            return $"{Id:x16}";
        }

        return IsPending ? "pending" : "none";
    }

    /// <summary>Gives a fork of this lineage the time that null stands for, which a descendant must not take for its own creation.</summary>
    private LineageFork WithTime(LineageFork fork) => fork.Time is null && CreatedAt > 0 ? fork with { Time = CreatedAt } : fork;

    private Lineage WithForks(IEnumerable<LineageFork> more)
    {
        var byLineage = Forks.Concat(more).GroupBy(static fork => fork.Lineage);
        var merged = byLineage.Select(static forks => forks.Aggregate(static (sum, fork) => sum.Merge(fork)));
        return this with { Forks = [.. merged.Take(MaxAncestors)] };
    }
}
