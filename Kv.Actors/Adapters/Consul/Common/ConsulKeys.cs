using System.Text;

namespace Kv.Actors.Adapters.Consul.Common;

/// <summary>The key layout of Consul's key-value store and sessions. <c>CatalogKeys</c> has the layout of the catalog.</summary>
/// <remarks><code>
///  consul/kv/KEY          the value, with the same bytes as under /v1/kv/KEY
///  consul/meta/KEY        the flags, the lock index and the last holder; absent if all have their defaults
///  consul/lock/KEY        the id of the session that holds the lock, attached to that session's lease
///  consul/delay/KEY       blocks acquisition, attached to a lease that lasts for the lock-delay
///  consul/session/ID      a session, attached to its lease
///  consul/owner/USER/ID   empty, attached to the lease of a session that this user created
/// </code></remarks>
internal static class ConsulKeys
{
    /// <summary>The prefix of all of Consul's keys.</summary>
    public const string Root = "consul/";

    /// <summary>The prefix of values.</summary>
    public static byte[] Kv { get; } = "consul/kv/"u8.ToArray();

    /// <summary>The prefix of flags and lock metadata.</summary>
    public static byte[] Meta { get; } = "consul/meta/"u8.ToArray();

    /// <summary>The prefix of lock holders.</summary>
    public static byte[] Lock { get; } = "consul/lock/"u8.ToArray();

    /// <summary>The prefix of lock-delays.</summary>
    public static byte[] Delay { get; } = "consul/delay/"u8.ToArray();

    /// <summary>The prefix of sessions.</summary>
    public static byte[] Session { get; } = "consul/session/"u8.ToArray();

    /// <summary>The prefix of the index of sessions by user.</summary>
    public static byte[] Owner { get; } = "consul/owner/"u8.ToArray();

    /// <summary>Returns the store key of a name under one of the prefixes.</summary>
    public static byte[] In(byte[] prefix, ReadOnlySpan<byte> name) => [.. prefix, .. name];

    /// <summary>Returns the store key of a name under one of the prefixes.</summary>
    public static byte[] In(byte[] prefix, string name) => [.. prefix, .. Encoding.UTF8.GetBytes(name)];

    /// <summary>Returns a store key without its prefix.</summary>
    public static ReadOnlySpan<byte> NameIn(byte[] prefix, byte[] key) => key.AsSpan(prefix.Length);
}
