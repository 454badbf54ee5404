namespace Kv.Actors.Admission;

/// <summary>The numbers about a request for a lease that the store does not have.</summary>
/// <param name="Pending">This member's grants that are not answered yet.</param>
/// <param name="PendingOfTenant">Those of them that belong to the client's tenant.</param>
/// <param name="FromReserve">The leases that this member has granted to the client from the limit's reserve.</param>
internal readonly record struct LeaseCounts(int Pending, int PendingOfTenant, int FromReserve);
