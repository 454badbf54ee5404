using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Gateway;

/// <summary>A health check with its latest result, without its target, headers and body, which may contain credentials.</summary>
/// <param name="Id">Unique on the node.</param>
/// <param name="Name">A display name.</param>
/// <param name="Type">Such as <c>http</c>; may be empty.</param>
/// <param name="Status">Normally <c>passing</c>, <c>warning</c> or <c>critical</c>.</param>
/// <param name="Output">May quote the target's URL.</param>
/// <param name="IsOfNode">Whether it checks the instance's node rather than the instance.</param>
internal sealed record CheckInfo(string Id, string Name, string Type, string Status, string Output, bool IsOfNode);

/// <summary>An instance of a service, or an invalid record that is stored in the place of an instance.</summary>
/// <param name="Key">The key of the record.</param>
/// <param name="Status">One of <see cref="Statuses"/>.</param>
internal sealed record InstanceInfo(string Service, byte[] Key, string Status)
{
    /// <summary>The status without problems, and that of an invalid record.</summary>
    public const string Passing = "passing", Invalid = "invalid";

    /// <summary>All values of <see cref="Status"/>.</summary>
    public static IReadOnlyList<string> Statuses { get; } = [Passing, "warning", "critical", "maintenance", Invalid];

    /// <summary>Null for an invalid record.</summary>
    public string? Id { get; init; }

    /// <summary>Null for an invalid record.</summary>
    public string? Node { get; init; }

    /// <summary>The key of the node's record; null if there is none.</summary>
    public byte[]? NodeKey { get; init; }

    /// <summary>Null for an invalid record.</summary>
    public string? Address { get; init; }

    /// <summary>0 if there is none.</summary>
    public int Port { get; init; }

    public IReadOnlyList<string> Tags { get; init; } = [];

    /// <summary>Its own checks and those of its node. They are evaluated on each enumeration.</summary>
    public IEnumerable<CheckInfo> Checks { get; init; } = [];
}

/// <summary>A session, which is a lease with a name.</summary>
/// <param name="Name">A display name.</param>
/// <param name="Node">The node that it belongs to.</param>
/// <param name="Ttl">As the client wrote it; empty for none.</param>
internal sealed record SessionInfo(string Id, string Name, string Node, string Ttl, LeaseId Lease);

/// <summary>A key that a session has locked.</summary>
/// <param name="Value">The locked key.</param>
/// <param name="SessionId">The holder.</param>
/// <param name="Revision">The revision at which it was acquired.</param>
internal sealed record SessionLock(KeyVersion Value, string SessionId, long Revision);

/// <summary>Reads a protocol's services, sessions and locks for the web UI, which knows neither their keys nor their permission rules. Thread-safe.</summary>
internal interface IInventory
{
    /// <summary>Lists all instances, whatever the permissions: the invalid records first, then the others by node and id.</summary>
    IEnumerable<InstanceInfo> ListInstances(StoreRoot root);

    /// <summary>Whether a user may see an instance.</summary>
    bool CanSee(StoreView view, InstanceInfo instance);

    /// <summary>Whether a key announces an instance. Such a key may have the same form as that of a lock.</summary>
    bool IsInstanceKey(byte[] key);

    /// <summary>Returns the id of the session that is stored under a key; null for other keys.</summary>
    string? SessionIdIn(byte[] key);

    /// <summary>Returns the name of the lock whose holder is stored under a key; null for other keys.</summary>
    byte[]? LockNameIn(byte[] key);

    /// <summary>Returns null if there is no such session, its record is malformed, or the user may not see it.</summary>
    SessionInfo? FindSession(StoreView view, string id);

    /// <summary>Returns null if no session holds the lock, or the user may not read its key.</summary>
    SessionLock? FindLock(StoreView view, byte[] name);
}
