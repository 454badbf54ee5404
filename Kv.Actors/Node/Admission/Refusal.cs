using Kv.Actors.Model;

namespace Kv.Actors.Admission;

/// <summary>A limit at which the gate refuses requests.</summary>
/// <param name="Limit">Its name in metrics and log lines.</param>
/// <param name="Setting">The setting that governs it.</param>
internal sealed record Refusal(KvError Error, string Limit, string Setting)
{
    private const string Memory = "the member's memory limit", Fixed = "a constant of the program";

    public static Refusal TenantQueue { get; } = new(KvError.RequestTooManyRequests, "tenant-queue", "kv.tenants.max-waiting");

    public static Refusal TenantWait { get; } = new(KvError.RequestTooManyRequests, "tenant-wait", "kv.tenants.max-wait");

    public static Refusal TenantScan { get; } = new(KvError.TenantScanTooLarge, "tenant-scan", "kv.tenants.max-scan-keys");

    public static Refusal TenantQuota { get; } = new(KvError.NoSpace, "tenant-quota", "kvactors tenant set --quota");

    public static Refusal TenantHistory { get; } = TenantQuota with { Error = KvError.TenantHistoryClaimed };

    public static Refusal TenantKeyMemory { get; } = new(KvError.NoSpace, "tenant-key-memory", "the tenant's share of kv.store.key-memory-bytes");

    public static Refusal TenantLeases { get; } = new(KvError.TooManyLeases, "tenant-leases", "the tenant's share of kv.limits.max-leases");

    public static Refusal Proposals { get; } = new(KvError.RequestTooManyRequests, "proposals", "kv.raft.max-waiting-proposals");

    public static Refusal ProposalBytes { get; } = new(KvError.RequestTooManyRequests, "proposal-bytes", Memory);

    public static Refusal QueuedWrites { get; } = new(KvError.RequestTooManyRequests, "queued-writes", Memory);

    public static Refusal QueuedReads { get; } = new(KvError.RequestTooManyRequests, "queued-reads", Memory);

    public static Refusal Overload { get; } = new(KvError.RequestTooManyRequests, "overload", "the member's speed (kvactors status)");

    public static Refusal UnappliedEntries { get; } = new(KvError.RequestTooManyRequests, "unapplied-entries", Fixed);

    public static Refusal SpaceAlarm { get; } = new(KvError.NoSpace, "space-alarm", "the NOSPACE alarm (etcdctl endpoint status)");

    public static Refusal KeyMemory { get; } = new(KvError.NoSpace, "key-memory", "kv.store.key-memory-bytes");

    public static Refusal AuthMemory { get; } = new(KvError.NoSpace, "users-and-roles", "half of kv.store.key-memory-bytes");

    public static Refusal UncountedMemory { get; } = new(KvError.RequestTooManyRequests, "memory", Memory);

    public static Refusal Quota { get; } = new(KvError.NoSpace, "quota", "kv.store.quota-bytes (--quota-backend-bytes)");

    public static Refusal EventQuota { get; } = new(KvError.EventsFull, "event-quota", "kv.events.quota-bytes");

    public static Refusal ComparedBytes { get; } = new(KvError.TooManyOps, "compared-bytes", Fixed);

    public static Refusal WriteResponse { get; } = new(KvError.AnswerTooLarge, "write-response", $"gRPC's largest message, or for extensions {Memory}");

    public static Refusal Leases { get; } = new(KvError.TooManyLeases, "leases", "kv.limits.max-leases");

    public static Refusal LeaseMemory { get; } = Leases with { Setting = Memory };

    public static Refusal RequestBytes { get; } = new(KvError.RequestTooLarge, "request-bytes", "--max-request-bytes");

    public static Refusal ExtensionWrites { get; } = new(KvError.RequestTooManyRequests, "extension-writes", "kv.max-extension-writes");

    /// <summary>The limits of each tenant, extension or request, which have no single figure for their use.</summary>
    public static IReadOnlyList<Refusal> WithoutUse { get; } =
    [
        TenantQueue, TenantWait, TenantScan, TenantQuota, TenantKeyMemory, TenantLeases,
        SpaceAlarm, ComparedBytes, WriteResponse, RequestBytes, ExtensionWrites, Overload, AuthMemory,
    ];

    public bool IsOfTenant => Limit.StartsWith("tenant-", StringComparison.Ordinal);
}
