using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.State;

/// <summary>The content of an etcd database besides the keys. Lists may be in any order; writing sorts them.</summary>
public sealed record EtcdMetadata
{
    /// <summary>Version of the layout, and of the cluster, that this service writes.</summary>
    public const string Version = "3.6.0";

    /// <summary>Index of the last entry applied.</summary>
    public ulong ConsistentIndex { get; init; }

    /// <summary>Term of that entry.</summary>
    public ulong Term { get; init; }

    /// <summary>Revision of the last compaction, finished or not; -1 without one. Writing takes it from the keys.</summary>
    public long CompactRevision { get; init; } = -1;

    /// <summary>The revisions that the store has left out. etcd ignores them.</summary>
    internal SkippedRevisions Skipped { get; init; } = SkippedRevisions.None;

    /// <summary>The store's revision, unless a record has a later one.</summary>
    internal long LeastRevision => Math.Max(Math.Max(1, CompactRevision), Skipped.End);

    /// <summary>Voters and learners as raft's ConfState in JSON; empty when unknown.</summary>
    public string ConfStateJson { get; init; } = "";

    /// <summary>Layout version; empty in files older than 3.6.</summary>
    public string StorageVersion { get; init; } = Version;

    /// <summary>Version the members agreed on; empty when they have not.</summary>
    public string ClusterVersion { get; init; } = Version;

    /// <summary>A downgrade in progress, in JSON; empty for none.</summary>
    public string DowngradeJson { get; init; } = "";

    /// <summary>The data version that all members support. etcd ignores it.</summary>
    public int DataVersion { get; init; } = 1;

    /// <summary>The history that the data belongs to. etcd ignores it.</summary>
    internal Lineage Lineage { get; init; } = Lineage.None;

    /// <summary>The tenants. etcd ignores them.</summary>
    internal TenantSet Tenants { get; init; } = TenantSet.Empty;

    /// <summary>The root passwords with which the members have started. etcd ignores them.</summary>
    internal GivenPasswords GivenPasswords { get; init; } = GivenPasswords.None;

    /// <summary>The takeover state, in JSON; empty if there is no takeover. etcd ignores it.</summary>
    public string TakeoverJson { get; init; } = "";

    /// <summary>Granted leases; their keys follow from the keys' records.</summary>
    public IReadOnlyList<LeaseInfo> Leases { get; init; } = [];

    /// <summary>Active alarms.</summary>
    public IReadOnlyList<AlarmMember> Alarms { get; init; } = [];

    /// <summary>Whether auth is enabled.</summary>
    public bool AuthEnabled { get; init; }

    /// <summary>The auth revision: counts changes of users, roles and permissions.</summary>
    public ulong AuthRevision { get; init; }

    /// <summary>Users, with hashed passwords.</summary>
    public IReadOnlyList<User> Users { get; init; } = [];

    /// <summary>Roles.</summary>
    public IReadOnlyList<Role> Roles { get; init; } = [];

    /// <summary>Members by id, each in etcd's JSON.</summary>
    public IReadOnlyList<(ulong Id, string Json)> Members { get; init; } = [];

    /// <summary>Ids of removed members, which may not return.</summary>
    public IReadOnlyList<(ulong Id, string LeftOutUrls)> RemovedMembers { get; init; } = [];
}
