using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>The leases of a batch that were not renewed.</summary>
/// <param name="Ended">Those that have expired or do not exist.</param>
/// <param name="Deferred">Those with a change that the leader has yet to apply. Ask again.</param>
internal sealed record RenewedBatch(List<LeaseId> Ended, List<LeaseId> Deferred);
