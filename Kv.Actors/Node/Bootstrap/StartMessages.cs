using System.Globalization;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Settings;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The reasons for refusing a start, each with its remedy. Where etcd has a message for the same case, the text begins with it.</summary>
internal static class StartMessages
{
    /// <summary>etcd's message for a removed member.</summary>
    public const string PermanentlyRemoved = "the member has been permanently removed from the cluster";

    /// <summary>Why a removed member asks to be readmitted.</summary>
    public static string HoldsRemovedMember(KvSettings settings) =>
        $"{DataDirectory.RootOf(settings.DataDir)} holds the data of a member that was removed from the cluster";

    /// <summary>The directory belongs to a removed member.</summary>
    public static string Removed(KvSettings settings)
    {
        var root = DataDirectory.RootOf(settings.DataDir);
        return $"{PermanentlyRemoved}; the data-dir used by this member must be removed: {root}. Set it aside, as it may hold writes that the others lack: "
            + $"{RecoveryAdvice.SetAside(root, settings.WalDir, "removed")}. To add the member again, unless that is done: {Join(settings)}. "
            + "If the other members are lost and this is the last copy, run kvactors recover here";
    }

    /// <summary>The member has served before, and has no data now.</summary>
    public static string HasServed(NodeId member, KvSettings settings) =>
        $"{InitialCluster.AlreadyBootstrapped(member)}, and {settings.DataDir} does not hold its data: mount the volume of {settings.Name}. "
        + "If a majority has lost its data, run kvactors recover on a member that still has it. "
        + $"If the data is lost: etcdctl member remove {member}; {Join(settings)}";

    /// <summary>The member would bootstrap an empty cluster beside a backup.</summary>
    public static string BesideBackup(EarlierBackup backup)
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(backup.Time);
        var found = string.Create(CultureInfo.InvariantCulture, $"{backup.Location} has a backup of {time:yyyy-MM-dd HH:mm} UTC, revision {backup.Revision}");
        var (reason, newCluster) = backup.WhyUnsure is { } why
            ? ($"this cluster may have run before, but this member has no data: {found}, which may be its own: {why}", "another --backup-to")
            : ($"this cluster has run before, but this member has no data: {found}", "a new --initial-cluster-token or other backup locations");
        return $"{reason}. If the data is on a volume that is not mounted, mount it. "
            + "If another member still has its data, which may be newer, start that member or run \"kvactors recover\" there. "
            + $"To restore the backup, add --restore-from={RecoveryAdvice.Quote(backup.Location)} on every member. "
            + $"To start an empty cluster instead, give it {newCluster}";
    }

    /// <summary>The member was added to a running cluster, but has the flags of an initial member.</summary>
    public static string WasAdded(NodeId member) =>
        $"the cluster is already running, and this member cannot bootstrap it again. It was added as {member}: "
        + "start it with the flags that etcdctl member add printed, including --initial-cluster-state=existing";

    /// <summary>The cluster has no member with this member's peer URLs.</summary>
    public static string NotAMember(KvSettings settings, string? whyNotRestored) =>
        $"the cluster is already running, and this member cannot bootstrap it again. It is not in the cluster's member list: {Join(settings)}"
        + NotRestored(whyNotRestored);

    /// <summary>The cluster is protected, and this process has no credential.</summary>
    public static string NeedsCredential(KvSettings settings) =>
        "the cluster has authentication or client certificates, and admits no process without a credential. "
        + "Set ETCD_ROOT_PASSWORD or ETCD_ROOT_PASSWORD_FILE to root's current password. "
        + "If it is set, the password is wrong or outdated, or --initial-cluster lists no other running member: only those are sent the password. "
        + "A peer certificate that only members can have works too, also for an embedded member. "
        + $"Without either, remove the member that had this peer URL, if there is one, and add this one: {Join(settings)}";

    /// <summary>No member has answered a member that joins.</summary>
    public static string NoAnswer(IEnumerable<string> urls, string? whyNotRestored) =>
        "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs: "
        + string.Join(',', urls) + NotRestored(whyNotRestored)
        + ". If they run, check that they can call this member's peer URL: with authentication, they otherwise answer only with ETCD_ROOT_PASSWORD";

    /// <summary>The member has no data, and an etcd answers at the peer URL of another initial member.</summary>
    public static string BesideEtcd(string url) =>
        $"an etcd answers at {url}, a peer URL of this member's initial cluster. KvActors cannot join an etcd cluster, and does not start an empty one "
        + "beside it. Keep that etcd and its data. For a takeover, start a separate cluster whose --initial-cluster lists only KvActors members, "
        + "with --take-over-from=ETCD_CLIENT_URL. If that etcd has lost its majority, first start it with --force-new-cluster. "
        + "If its data is obsolete, stop it";

    /// <summary>The flags of a member that joins do not match the cluster's member list.</summary>
    public static string InvalidPeerUrls(PeerMessage.MemberListResponse answer, string why)
    {
        var members = string.Join(' ', answer.Members.Select(static member => string.Join(',', member.PeerUrls)));
        return $"error validating peerURLs {{ClusterID:{answer.Cluster} Members:[{members}]}}: {why}";
    }

    /// <summary>The advice for correcting those flags.</summary>
    /// <param name="self">The member with this member's peer URLs; null if the cluster has none.</param>
    public static string JoinAdvice(ClusterMember? self, PeerMessage.MemberListResponse answer, KvSettings settings)
    {
        if (self is null)
        {
            return $"the cluster has no member at this member's peer URL: {Join(settings)}";
        }

        var members = answer.Members.Select(member => new InitialMember(member == self ? settings.Name : NameOrId(member), member.PeerUrls));
        return $"the flags must be those that etcdctl member add printed: use --initial-cluster={InitialCluster.Text(members)}";

        static string NameOrId(ClusterMember member) => member.Name.Length > 0 ? member.Name : $"{member.Id}";
    }

    /// <summary>A replica has no member to ask.</summary>
    public static string ReplicaAlone(KvSettings settings) =>
        $"a replica cannot start a cluster, and no other member has contacted it: list the voters in --initial-cluster. To add it: {Join(settings)}";

    /// <summary>The cluster has no member with a replica's peer URLs.</summary>
    public static string ReplicaNotAdded(KvSettings settings) => $"this replica is not in the cluster's member list: {Join(settings)}";

    /// <summary>The cluster has a voter at a replica's peer URLs.</summary>
    public static string ReplicaIsVoter(NodeId member, KvSettings settings) =>
        $"this member has --replica, but the cluster lists it as a voter, so its quorum counts on it. Start it without --replica. "
        + $"To make it a replica instead: etcdctl member remove {member}; {Join(settings)}";

    /// <summary>A member's release does not support replicas.</summary>
    public static string ReplicaNeedsUpdate(string member) =>
        $"--replica needs release {DataVersion.FirstReleaseOf(DataVersion.HasReplicas)} or later on all members: update member {member} first";

    /// <summary>Returns advice for the only voter after a read of a damaged value has stopped it; empty for other damage.</summary>
    public static string OverwriteDamagedKey(IDisk disk, string file)
    {
        var marker = SegmentDirectory.MarkerOf(file);
        return disk.FileExists(marker)
            ? $"If it is the only voter, you can delete {marker}, start it without backups, and overwrite the key that it logged when it stopped. "
                + "If it stops again first, salvage its data as below. "
            : "";
    }

    /// <summary>The commands that replace this member with a new one of the same kind.</summary>
    /// <param name="member">Its id.</param>
    public static string Replace(KvSettings settings, string member = "ID") =>
        $"etcdctl member remove {member}; {RecoveryAdvice.SetAside(settings.DataDir, settings.WalDir, "replaced")}; {Join(settings)}";

    /// <summary>The commands that add this member to a cluster.</summary>
    public static string Join(KvSettings settings) => RecoveryAdvice.Join(settings.Name, settings.AdvertisePeerUrls, isLearner: settings.IsReplica);

    private static string NotRestored(string? why) => why is null ? "" : $". This member restores no backup: {why}";
}
