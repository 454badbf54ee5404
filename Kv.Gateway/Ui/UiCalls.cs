using System.Collections.Frozen;

namespace Kv.Gateway.Ui;

/// <summary>Lists the calls of etcd's JSON API that a read-only web UI may make. Any call not listed, including future ones, counts as a write.</summary>
internal static class UiCalls
{
    /// <summary>Only the leader can execute this call, so other members forward it when it comes from the web UI.</summary>
    public const string TransferLeadership = "/v3/maintenance/transfer-leadership";

    private static readonly FrozenSet<string> _withoutUser = FrozenSet.Create(StringComparer.Ordinal, "/v3/auth/authenticate", "/v3/auth/status");

    private static readonly FrozenSet<string> _reading = FrozenSet.Create(
        StringComparer.Ordinal,
        "/v3/kv/range", "/v3/watch", "/v3/lease/timetolive", "/v3/lease/leases", "/v3/cluster/member/list", "/v3/maintenance/status", "/v3/maintenance/hash",
        "/v3/maintenance/hashkv", "/v3/maintenance/snapshot", "/v3/auth/user/get", "/v3/auth/user/list",
        "/v3/auth/role/get", "/v3/auth/role/list", "/v3/takeover/status", "/v3/undo/preview");

    /// <summary>Whether a call cannot change anything.</summary>
    public static bool OnlyRead(string path) => _reading.Contains(path) || _withoutUser.Contains(path);

    /// <summary>Whether a call is allowed without a login.</summary>
    public static bool NeedsNoUser(string path) => _withoutUser.Contains(path);
}
