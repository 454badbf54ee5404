using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.Tenants.Admission;

/// <summary>A tenant's share of a limit: seven eighths of what all others leave. So no number of tenants uses the limit up.</summary>
/// <remarks><code>
///  limit 640   a alone            stops at 560
///              then b             stops at  70, and 10 are left
///              a and b together   stop  at 299 each
/// </code></remarks>
/// <param name="Used">The amount that the tenant holds.</param>
/// <param name="Size">The amount that it may hold now.</param>
internal readonly record struct TenantShare(long Used, long Size)
{
    private const int FreePart = 8;

    public bool IsUsedUp => Used > 0 && Used >= Size;

    /// <param name="total">The amount that all clients hold, including <paramref name="own"/>.</param>
    public static TenantShare Of(long limit, long total, long own)
    {
        var others = Math.Max(0, total - own);                 // the tenant's counter may be ahead of the total
        var left = Math.Max(0, limit - others);
        return new TenantShare(own, left - (left / FreePart));
    }

    /// <param name="ownBytes">The memory of the tenant's keys and their versions.</param>
    public static TenantShare OfKeyMemory(KeyMemoryLimit limit, in MvccStats stats, long ownBytes)
    {
        var used = limit.UsedBy(stats);
        return Of(limit.Bytes, used, Math.Min(used, ownBytes));     // the limit counts some tombstones only in part
    }
}
