using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>A limit and its remedy.</summary>
/// <param name="Name">Its label in <c>kvactors_limit_used</c>, if it has one.</param>
/// <param name="Title">Completes "uses 90 % of its".</param>
internal sealed record LimitKind(string Name, string Title, bool IsBytes, string Advice)
{
    private const string Again = "Then run kvactors status for the next command.";
    private const string Overload = "Writes arrive faster than the cluster commits them. Slow the busiest client down, or use faster disks or more CPU.";
    public const string FreeSpace = "Free space or enlarge the volume: a member whose disk is full stops.";

    public static LimitKind Quota { get; } = new(
        "quota", "quota", IsBytes: true, $"Delete keys, or raise --quota-backend-bytes on all members. {Again}");

    public static LimitKind KeyMemory { get; } = new(
        "key-memory", "memory for keys", IsBytes: true,
        $"Delete keys, or give the members more memory (kv.store.key-memory-bytes, if you have set it). {Again}");

    public static LimitKind Events { get; } = new(
        "event-quota", "quota for events", IsBytes: true,
        $"Let the persistent actors save snapshots and delete older events, or raise kv.events.quota-bytes on all members. {Again}");

    public static LimitKind Leases { get; } = new(
        "leases", "leases", IsBytes: false,
        "Fix the client that leaks. Its leases end with their TTL, or with 'etcdctl lease revoke'. Or add memory (kv.limits.max-leases, if you have set it).");

    public static LimitKind Memory { get; } = new(
        "memory", "memory for the store and its clients", IsBytes: true, "Give the member more memory, or close connections and watchers.");

    public static LimitKind Files { get; } = new(
        "files", "file handles", IsBytes: false, "Raise LimitNOFILE (ulimit -n), or stop the client that opens so many connections.");

    public static IReadOnlyList<LimitKind> All { get; } =
    [
        Quota, KeyMemory, Events, Leases, Memory, Files,
        new("data-disk", "data disk", IsBytes: true, FreeSpace),
        new("wal-disk", "disk for the log", IsBytes: true, FreeSpace),
        OfClients("connections", "connections", "kv.limits.max-connections"),
        OfClients("streams", "streams", "kv.limits.max-streams"),
        OfClients("watchers", "watchers", "kv.limits.max-watchers"),
        OfClients("zookeeper-watches", "ZooKeeper watches", "kv.zookeeper.max-watch-bytes"),
        OfClients("zookeeper-watch-bytes", "memory for ZooKeeper watches", "kv.zookeeper.max-watch-bytes") with { IsBytes = true },
        OfClients("response-bytes", "memory for unread responses", "kv.limits.response-bytes") with { IsBytes = true, IsQueue = true },
        new("proposals", "waiting proposals", IsBytes: false, Overload) { IsQueue = true },
        new("proposal-bytes", "memory for waiting proposals", IsBytes: true, Overload) { IsQueue = true },
        new("queued-writes", "queue of writes", IsBytes: false, Overload) { IsQueue = true },
        new("queued-reads", "queue of large reads", IsBytes: false, "Let the clients list less at once, or use more CPU.") { IsQueue = true },
        new("unapplied-entries", "queue of unapplied entries", IsBytes: false, Overload) { IsQueue = true },
    ];

    /// <summary>Whether a burst may fill it. Only its lowest use in a minute counts.</summary>
    public bool IsQueue { get; private init; }

    /// <summary>Whether its use is replicated, and so the same on all members.</summary>
    public bool IsOfStore => this == Quota || this == KeyMemory || this == Events || this == Leases;

    public bool IsDisk => Name.EndsWith("-disk", StringComparison.Ordinal);

    /// <summary>Also returns a kind for a limit that only a later release knows.</summary>
    public static LimitKind Of(string name) =>
        All.FirstOrDefault(kind => kind.Name == name) ?? new LimitKind(name, name, IsBytes: false, "Ask a member of the newest release for advice.");

    public string Format(long amount) => IsBytes ? ByteSize.Format(amount) : Words.Count(amount);

    public string Describe(MemberFacts member, LimitFigures limit) =>
        $"{member.Name} uses {Words.Percent(limit.Share())} of its {Title}: {Format(limit.Used)} of {Format(limit.Size)}.";

    private static LimitKind OfClients(string name, string title, string setting) =>
        new(name, title, IsBytes: false, $"Restart the client that leaks, or give the members more memory. If you have set {setting}, raise that.");
}
