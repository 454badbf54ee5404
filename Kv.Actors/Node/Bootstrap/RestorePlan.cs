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

    /// <summary>The backup.</summary>
    public required StoredBackup Backup { get; init; }

    /// <summary>The point to download if the backup is a continuous one; null for a file. The plan's user disposes it.</summary>
    public ContinuousRestore? Continuous { get; init; }

    /// <summary>Newer backups that were skipped because they are damaged.</summary>
    public required IReadOnlyList<string> Damaged { get; init; }

    /// <summary>Backups in the member's backup directory that have later data, newest first.</summary>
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
    public string? WhyOutdated =>
        LaterBackup is { } later ? string.Create(
            CultureInfo.InvariantCulture,
            $"--restore-from names {Backup.Path} (revision {Backup.Revision}), but there is {later}. Nothing was restored. "
            + $"To restore that one, name it in --restore-from. To restore {Backup.FileName} on purpose, run on every member: "
            + $"kvactors recover --restore-from={Backup.Path}{(Continuous is null ? "" : $" --restore-to={Backup.Revision}")}")
        : Continuous?.Successor is { } successor
            ? $"the flags name a state of {Backup.Path}, but a cluster that was restored from that timeline has continued in {successor}. "
                + "Nothing was restored. To restore the latest state, remove --restore-to, and name no timeline in --restore-from. "
                + $"To go back on purpose, run \"kvactors recover\" with these flags on every member, or move {successor} to another prefix"
        : null;

    /// <summary>Names a backup that has later data than a lineage, and says how the two relate.</summary>
    public static string Describe(StoredBackup later, Lineage earlier) =>
        (BackupHistory.AreOne(later.Lineage, earlier) || later.Lineage.Replaces(earlier) ? "a newer backup" : "a backup of another history of this cluster")
        + string.Create(CultureInfo.InvariantCulture, $": {later.Path} (revision {later.Revision})");

    /// <summary>Finds the backup of either kind that the settings name, and chooses the members.</summary>
    /// <param name="settings">The member's settings.</param>
    /// <param name="current">The data that the restore replaces; null without any.</param>
    /// <exception cref="InvalidDataException">There is no backup, or it cannot be used; the message says why.</exception>
    /// <exception cref="IOException">The bucket or directory of a continuous backup has failed.</exception>
    public static async Task<RestorePlan> CreateAsync(HostServices host, KvSettings settings, StoreRoot? current)
    {
        if (!ContinuousRestore.IsAt(host.Disk, settings.RestoreFrom))
        {
            return Create(host.Disk, settings, current);
        }

        if (settings.RestoreTo.Time > host.Clock.GetUtcNow().ToUnixTimeMilliseconds())
        {
            throw new InvalidDataException($"--restore-to is {settings.RestoreTo}, which is in the future. A time without a zone is in UTC");
        }

        var keys = BackupKeys.Read(host.Disk, settings.ContinuousBackup.KeyFile);
        var continuous = await ContinuousRestore
            .FindAsync(settings.RestoreFrom, settings.RestoreTo, OwnerOf(settings), keys, host.OpenStore, host.Executor, host.Stopping).ConfigureAwait(false);
        return Create(host.Disk, settings, current, continuous.Backup, []) with { Continuous = continuous };
    }

    /// <summary>Like <see cref="CreateAsync"/>, for a file or a directory of scheduled backups.</summary>
    public static RestorePlan Create(IDisk disk, KvSettings settings, StoreRoot? current)
    {
        var (backup, damaged) = BackupSearch.Find(disk, settings.RestoreFrom, OwnerOf(settings));
        return settings.RestoreTo == RestorePoint.Latest
            ? Create(disk, settings, current, backup, damaged)
            : throw new InvalidDataException($"--restore-to needs a continuous backup (--backup-to), and {settings.RestoreFrom} is not one");
    }

    /// <summary>Returns the plan with another identity, as the first pod of a StatefulSet may restore alone.</summary>
    public RestorePlan WithInitial(MemberIdentity initial) => this with { Initial = initial, Members = initial.InitialMembers };

    private static BackupOwner OwnerOf(KvSettings settings) => BackupOwner.Of(
        settings, MemberIds.Cluster(InitialCluster.CreateMembers(settings.InitialMembers, settings.ClusterToken).Select(static member => member.Id)));

    private static RestorePlan Create(IDisk disk, KvSettings settings, StoreRoot? current, StoredBackup backup, IReadOnlyList<string> damaged)
    {
        var (saved, present) = (Voters(backup.Members), Voters(current?.Members ?? MemberSet.Empty));
        var known = settings.InitialMembers.Concat(present).Concat(settings.RestoreMembers)
            .SelectMany(static member => member.PeerUrls).Concat(settings.AdvertisePeerUrls);
        var isSamePlace = backup.Members.All.Any(member => member.IsAt(known));
        var usesSaved = isSamePlace && settings.RestoreMembers.Count == 0 && settings.Size.StatefulSet is not { Length: > 0 };
        var chosen = usesSaved ? saved : settings.RestoreMembers.Count > 0 ? settings.RestoreMembers : settings.InitialMembers;

        // Members that were added later have neither the token nor the initial members in their flags.
        var lineage = backup.Lineage;
        var token = isSamePlace && settings.ClusterToken == DefaultToken && lineage.Token.Length > 0 ? lineage.Token : settings.ClusterToken;
        var members = InitialCluster.CreateMembers(chosen, token);
        var keepsId = isSamePlace && lineage.Cluster.Value != 0 && (lineage.Token.Length == 0 || lineage.Token == token);
        var cluster = keepsId ? lineage.Cluster : MemberIds.Cluster(members.Select(static member => member.Id));
        var self = members.FirstOrDefault(member => member.IsAt(settings.AdvertisePeerUrls));
        var whyNot = self is null
            ? $"the restored cluster has the members {InitialCluster.Text(chosen)}, and {string.Join(',', settings.AdvertisePeerUrls)} is not among them. "
                + $"Restore the backup on those, and add this member without data afterwards. {Choose}"
            : usesSaved || settings.RestoreMembers.Count > 0 ? null : WhyNotByFlags(settings, present);
        return new RestorePlan
        {
            Backup = backup,
            Damaged = damaged,
            Current = current is null ? null : (current.Lineage, current.Kv.CurrentRevision),
            Newer = BackupSearch.NewerThan(disk, settings.Backup.Directory, backup, OwnerOf(settings)),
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
    private static string? WhyNotByFlags(KvSettings settings, List<InitialMember> present) =>
        settings.Size.StatefulSet is { Length: > 0 } ? null
        : present.Count > 0 && !HaveSameUrls(present, settings.InitialMembers)
            ? $"the backup is from other machines, and --initial-cluster is outdated: "
                + $"this member's data has the members {InitialCluster.Text(present)}. {Choose}"
        : settings.JoinsExistingCluster && present.Count == 0
            ? $"the backup is from other machines, and --initial-cluster-state is existing, so other members may have other flags. {Choose}"
        : null;

    private static List<InitialMember> Voters(MemberSet members) =>
        [.. members.All.Where(static member => !member.IsLearner)
            .Select(static member => new InitialMember(member.Name.Length > 0 ? member.Name : $"{member.Id}", member.PeerUrls))];

    private static bool HaveSameUrls(IEnumerable<InitialMember> a, IEnumerable<InitialMember> b) =>
        a.SelectMany(static member => member.PeerUrls).ToHashSet(StringComparer.Ordinal).SetEquals(b.SelectMany(static member => member.PeerUrls));
}
