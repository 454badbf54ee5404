using Kv.Actors.Retention;

namespace Kv.Actors.Settings;

/// <summary>The settings that should be equal on all members, because a client's result would otherwise depend on its member or on the leader.</summary>
internal static class SharedSettings
{
    /// <summary>Returns each flag or key with its effective value. Members compare these texts, so they must not change.</summary>
    public static Dictionary<string, string> Of(KvSettings settings) => new()
    {
        ["--quota-backend-bytes"] = settings.QuotaBytes is > 0 and < long.MaxValue ? $"{settings.QuotaBytes}" : "-1",
        ["--max-request-bytes"] = $"{settings.MaxRequestBytes}",
        ["--max-txn-ops"] = $"{settings.MaxTxnOps}",
        ["--heartbeat-interval"] = $"{(long)settings.HeartbeatInterval.TotalMilliseconds}",
        ["--election-timeout"] = $"{(long)settings.ElectionTimeout.TotalMilliseconds}",
        ["--pre-vote"] = Text(settings.PreVote),
        ["--auto-compaction-mode"] = settings.AutoCompactionRevisions > 0 ? "revision" : "periodic",
        ["--auto-compaction-retention"] = Text(settings.Retention),
        ["--auth-token"] = settings.Auth.Token.Split(',')[0],
        ["--manage-members"] = Text(settings.ManagesMembers),
        ["--unsafe-no-fsync"] = Text(settings.UnsafeNoFsync),
        ["kv.events.quota-bytes"] = $"{settings.EventQuotaBytes}",
        ["kv.limits.max-leases"] = settings.MaxLeases is { } leases ? $"{leases}" : "auto",
        ["kv.tenants.max-claim"] = Text(settings.Tenants.MaxClaim),
        ["kv.consul.datacenter"] = settings.Consul.Datacenter,
        ["kv.consul.separate-machines"] = Text(settings.Consul.SeparatesMachines),
    };

    /// <summary>Whether a reported value stands for a flag that is not set, and would mean something else on a command line.</summary>
    public static bool IsUnset(string name, string value) => name == "--auto-compaction-retention" && value == Text(TimeSpan.Zero);

    private static string Text(HistoryRetention retention) => retention switch
    {
        { Kind: RetentionKind.Auto } => "auto",
        { Revisions: > 0 } => $"{retention.Revisions}",
        { Kind: RetentionKind.Promise, Period.Ticks: 0 } => "0",           // unlike the "0s" of none, it also holds with ZooKeeper and tenants
        _ => Text(retention.Period),
    };

    private static string Text(bool isOn) => isOn ? "true" : "false";

    private static string Text(TimeSpan time) => FormattableString.Invariant($"{time.TotalSeconds}s");
}
