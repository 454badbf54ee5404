using System.Globalization;
using System.Text;

namespace Kv.Actors.Model;

/// <summary>The keys of the contenders in etcd's locks and elections.</summary>
internal static class LockKeys
{
    /// <summary>Returns the end of a contender's key: a slash and the lease id, as Go formats a signed number in hexadecimal.</summary>
    public static byte[] SuffixOf(LeaseId lease) => Encoding.ASCII.GetBytes(
        lease.Value < 0 ? "/-" + (0 - (ulong)lease.Value).ToString("x", CultureInfo.InvariantCulture) : $"/{lease}");
}
