using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>The leases of a batch that were not renewed.</summary>
/// <param name="Ended">Those that have expired or do not exist.</param>
/// <param name="Deferred">Those with a change that the leader has yet to apply. Ask again.</param>
internal sealed record RenewedBatch(List<LeaseId> Ended, List<LeaseId> Deferred)
{
    /// <summary>The TTLs of renewed leases. Some may be missing, and a leader of 0.3.0 reports none.</summary>
    public Dictionary<LeaseId, long> TtlSeconds { get; init; } = [];
}
