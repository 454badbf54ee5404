using System.Text;
using Kv.Actors.Model;
using Kv.Gateway.Consul.Catalog;

namespace Kv.Gateway.Consul;

/// <summary>The prefixes of the API's keys in the store.</summary>
/// <remarks><code>
///  consul/kv/KEY          a value, the same bytes as under /v1/kv/KEY
///  consul/meta/KEY        its flags and its lock's history, where it has any
///  consul/lock/KEY        the session that holds the key, on that session's lease
///  consul/delay/KEY       nobody may acquire the key, on a lease as long as the lock-delay
///  consul/session/ID      a session, on its lease
/// </code></remarks>
internal static class ConsulKeys
{
    /// <summary>All keys that a blocking query may depend on. Few ranges: each change under them is looked at.</summary>
    public static IReadOnlyList<KeyRange> Watched { get; } = [KeyRange.Prefix("consul/"), KeyRange.Prefix(CatalogKeys.Discovery)];

    /// <summary>Values.</summary>
    public static byte[] Kv { get; } = "consul/kv/"u8.ToArray();

    /// <summary>Flags and locks' history.</summary>
    public static byte[] Meta { get; } = "consul/meta/"u8.ToArray();

    /// <summary>Holders.</summary>
    public static byte[] Lock { get; } = "consul/lock/"u8.ToArray();

    /// <summary>Lock-delays.</summary>
    public static byte[] Delay { get; } = "consul/delay/"u8.ToArray();

    /// <summary>Sessions.</summary>
    public static byte[] Session { get; } = "consul/session/"u8.ToArray();

    /// <summary>The key of a name in one of these places.</summary>
    public static byte[] In(byte[] place, ReadOnlySpan<byte> name) => [.. place, .. name];

    /// <summary>The key of a name in one of these places.</summary>
    public static byte[] In(byte[] place, string name) => [.. place, .. Encoding.UTF8.GetBytes(name)];

    /// <summary>The name behind the place in a key.</summary>
    public static ReadOnlySpan<byte> NameIn(byte[] place, byte[] key) => key.AsSpan(place.Length);
}
