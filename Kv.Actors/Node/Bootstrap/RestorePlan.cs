using System.Collections.Immutable;
using System.Globalization;
using Kv.Actors.Backups;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>Which backup a member restores, and which cluster that creates.</summary>
/// <remarks>
/// The flags of a cluster that has grown or shrunk differ from member to member, and each set would create a cluster of its own. The backup is the same on all.
/// <code>
///  kv.cluster.restore-members is set                 those members
///  the pods of a StatefulSet                         the flags, which are the same on every pod
///  the backup has a member at an address known here  the backup's voters; any other member joins afterwards
///  the backup is from other machines                 the flags, unless the data here has other members
/// </code></remarks>
internal sealed record RestorePlan
{
    private const string DefaultToken = "etcd-cluster", Choose = "To choose the members, give every member the same --restore-members=NAME=URL,…";

    public required StoredBackup Backup { get; init; }

    /// <summary>The keys that decrypt it.</summary>
    public BackupKeys Keys { get; init; } = BackupKeys.None;

    /// <summary>The point to download if the backup is a continuous one; null for a file. The plan's user disposes it.</summary>
    public ContinuousRestore? Continuous { get; init; }

    /// <summary>When the search in a continuous backup began, in Unix milliseconds; null for a file.</summary>
    public long? SearchedAt { get; init; }

    /// <summary>Newer backups that were skipped because they are damaged.</summary>
    public required IReadOnlyList<string> Damaged { get; init; }

    /// <summary>Backups in the member's backup locations that have later data, newest first.</summary>
    public required IReadOnlyList<StoredBackup> Newer { get; init; }

    /// <summary>The lineage and revision of the data that the restore replaces; null without any.</summary>
    public (Lineage Lineage, long Revision)? Current { get; init; }

    /// <summary>The members of the new cluster.</summary>
    public required ImmutableArray<ClusterMember> Members { get; init; }

    /// <summary>The token that their ids are computed with.</summary>
    public required string Token { get; init; }

    /// <summary>This member's identity in the new cluster; null if it is not among the members.</summary>
    public MemberIdentity? Initial { get; init; }

    /// <summary>Why this member does not restore the backup; null if it does.</summary>
    public string? WhyNotHere { get; init; }

    /// <summary>A warning that the members differ from those in the flags; null if they do not.</summary>
    public string? Note { get; init; }

    /// <summary>Names the first of <see cref="Newer"/>, and says how it relates to the backup; null without any.</summary>
    public string? LaterBackup => Newer is [var later, ..] ? Describe(later, Backup.Lineage) : null;

    /// <summary>The reason to refuse this backup at a start, as there is a newer one: the setting may be a leftover. Null if there is none.</summary>
    public string? WhyOutdated
    {
        get
        {
            // The command reads the location and the point only from its command line, so the advice has to spell them out.
            var flags = Continuous?.Flags ?? $"--restore-from={RecoveryAdvice.Quote(Backup.Path)}";
            var recover = $"run this on every member, and add the member's other flags or its configuration file: kvactors recover {flags}";
            if (LaterBackup is { } later)
            {
                return string.Create(
                    CultureInfo.InvariantCulture,
                    $"--restore-from names {Backup.Path} (revision {Backup.Revision}), but there is {later}. Nothing was restored. "
                    + $"To restore that one, name it in --restore-from, without --restore-to. To restore {Backup.FileName} on purpose, {recover}");
            }

            if (Continuous is not { Successors.Count: > 0 } continuous)
            {
                return null;
            }

            var successors = string.Join(" and ", continuous.Successors);
            var reason = $"the flags name a state of {Backup.Path}, but a cluster that was restored from that timeline has continued in {successors}. "
                + "Nothing was restored.";
            return continuous.IsReplaced
                ? $"{reason} To restore the latest state, remove --restore-to, and name no timeline in --restore-from. "
                    + $"To go back on purpose, move {successors} to another prefix, or {recover}"
                : $"{reason} That timeline went on too, as after a drill. To restore this state, name its folder: "
                    + $"--restore-from={RecoveryAdvice.Quote(Backup.Path)}";
        }
    }

    /// <summary>Names a backup that has later data than a lineage, and says how the two relate.</summary>
    public static string Describe(StoredBackup later, Lineage earlier)
    {
        var isRelated = BackupHistory.AreOne(later.Lineage, earlier) || later.Lineage.Replaces(earlier);
        var relation = isRelated ? "a newer backup" : "a backup of another history of this cluster";
        return string.Create(CultureInfo.InvariantCulture, $"{relation}: {later.Path} (revision {later.Revision})");
    }

    /// <summary>Finds the backup of either kind that the settings name, and chooses the members.</summary>
    /// <param name="current">The data that the restore replaces; null without any.</param>
    /// <param name="reporter">See <see cref="ContinuousRestore.FindAsync"/>.</param>
    /// <exception cref="InvalidDataException">There is no backup, or it cannot be used; the message says why.</exception>
    /// <exception cref="IOException">The bucket or directory of a continuous backup has failed.</exception>
    public static async Task<RestorePlan> CreateAsync(HostServices host, KvSettings settings, StoreRoot? current, RestoreReporter? reporter = null)
    {
        if (!ContinuousRestore.IsAt(host.Disk, settings.RestoreFrom))
        {
            return Create(host.Disk, settings, current);
        }

        var now = host.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        if (settings.RestoreTo.Time > now)
        {
            throw new InvalidDataException($"--restore-to is {settings.RestoreTo}, which is in the future. A time without a zone is in UTC");
        }

        var keys = BackupKeys.Read(host.Disk, settings.ContinuousBackup.KeyFile);
        var continuous = await ContinuousRestore
            .FindAsync(settings.RestoreFrom, settings.RestoreTo, OwnerOf(settings), keys, host.OpenStore, host.Executor, host.Stopping, reporter)
            .ConfigureAwait(false);
        return Create(host.Disk, settings, current, continuous.Backup, [], keys) with { Continuous = continuous, SearchedAt = now };
    }

    /// <summary>Like <see cref="CreateAsync"/>, for a file or a directory of scheduled backups.</summary>
    public static RestorePlan Create(IDisk disk, KvSettings settings, StoreRoot? current)
    {
        var keys = BackupKeys.Read(disk, settings.ContinuousBackup.KeyFile);
        var (backup, damaged) = BackupSearch.Find(disk, settings.RestoreFrom, OwnerOf(settings), keys);
        if (settings.RestoreTo != RestorePoint.Latest)
        {
            throw new InvalidDataException($"--restore-to needs a continuous backup (--backup-to), and {settings.RestoreFrom} is not one");
        }

        return Create(disk, settings, current, backup, damaged, keys);
    }

    /// <summary>Returns the plan with another identity, as the first pod of a StatefulSet may restore alone.</summary>
    public RestorePlan WithInitial(MemberIdentity initial) => this with { Initial = initial, Members = initial.InitialMembers };

    /// <summary>Returns the plan with those of some timelines in <see cref="Newer"/> that have later data.</summary>
    /// <param name="ends">See <see cref="FoundBackups.Timelines"/>.</param>
    public RestorePlan Beside(IReadOnlyList<StoredBackup> ends, KvSettings settings) =>
        this with { Newer = BackupSearch.WithLater(Newer, ends, Backup, OwnerOf(settings)) };

    /// <summary>Describes a member by the cluster that its flags would bootstrap.</summary>
    public static BackupOwner OwnerOf(KvSettings settings)
    {
        var members = InitialCluster.CreateMembers(settings.InitialMembers, settings.ClusterToken);
        var cluster = MemberIds.Cluster(members.Select(static member => member.Id));
        return BackupOwner.Of(settings, cluster);
    }

    private static RestorePlan Create(IDisk disk, KvSettings settings, StoreRoot? current, StoredBackup backup, IReadOnlyList<string> damaged, BackupKeys keys)
    {
        var saved = Voters(backup.Members);
        var present = Voters(current?.Members ?? MemberSet.Empty);
        var knownMembers = settings.InitialMembers.Concat(present).Concat(settings.RestoreMembers);
        var knownUrls = knownMembers.SelectMany(static member => member.PeerUrls).Concat(settings.AdvertisePeerUrls);
        var isSamePlace = backup.Members.All.Any(member => member.IsAt(knownUrls));
        var usesNamed = settings.RestoreMembers.Count > 0;
        var usesSaved = isSamePlace && !usesNamed && settings.Size.StatefulSet is not { Length: > 0 };
        var configured = usesNamed ? settings.RestoreMembers : settings.InitialMembers;
        var chosen = usesSaved ? saved : configured;

        // Members that were added later have neither the token nor the initial members in their flags.
        var lineage = backup.Lineage;
        var usesSavedToken = isSamePlace && settings.ClusterToken == DefaultToken && lineage.Token.Length > 0;
        var token = usesSavedToken ? lineage.Token : settings.ClusterToken;
        var members = InitialCluster.CreateMembers(chosen, token);
        var keepsId = isSamePlace && lineage.Cluster.Value != 0 && (lineage.Token.Length == 0 || lineage.Token == token);
        var cluster = keepsId ? lineage.Cluster : MemberIds.Cluster(members.Select(static member => member.Id));
        var self = members.FirstOrDefault(member => member.IsAt(settings.AdvertisePeerUrls));
        string? whyNot = null;
        if (self is null)
        {
            whyNot = $"the restored cluster has the members {InitialCluster.Text(chosen)}, "
                + $"and {string.Join(',', settings.AdvertisePeerUrls)} is not among them. "
                + $"Restore the backup on those, and add this member without data afterwards. {Choose}";
        }
        else if (!usesSaved && !usesNamed)
        {
            whyNot = WhyNotByFlags(settings, present);
        }

        return new RestorePlan
        {
            Backup = backup,
            Keys = keys,
            Damaged = damaged,
            Current = current is null ? null : (current.Lineage, current.Kv.CurrentRevision),
            Newer = [.. BackupLocations.FilesNewerThan(disk, settings, backup, OwnerOf(settings), keys)],
            Members = members,
            Token = token,
            Initial = whyNot is null ? new MemberIdentity(self!.Id, cluster, members, []) : null,
            WhyNotHere = whyNot,
            Note = usesSaved && !HaveSameUrls(saved, settings.InitialMembers)
                ? $"The members are those in the backup, not those in --initial-cluster. {Choose}"
                : null,
        };
    }

    /// <summary>Why the flags may differ between the members; null if there is no sign of that.</summary>
    private static string? WhyNotByFlags(KvSettings settings, List<InitialMember> present)
    {
        if (settings.Size.StatefulSet is { Length: > 0 })
        {
            return null;
        }

        if (present.Count > 0 && !HaveSameUrls(present, settings.InitialMembers))
        {
            return "the backup is from other machines, and --initial-cluster is outdated: "
                + $"this member's data has the members {InitialCluster.Text(present)}. {Choose}";
        }

        if (settings.JoinsExistingCluster && present.Count == 0)
        {
            return $"the backup is from other machines, and --initial-cluster-state is existing, so other members may have other flags. {Choose}";
        }

        return null;
    }

    private static List<InitialMember> Voters(MemberSet members) =>
        [.. members.All.Where(static member => !member.IsLearner)
            .Select(static member => new InitialMember(member.Name.Length > 0 ? member.Name : $"{member.Id}", member.PeerUrls))];

    private static bool HaveSameUrls(IEnumerable<InitialMember> a, IEnumerable<InitialMember> b) =>
        a.SelectMany(static member => member.PeerUrls).ToHashSet(StringComparer.Ordinal).SetEquals(b.SelectMany(static member => member.PeerUrls));
}
