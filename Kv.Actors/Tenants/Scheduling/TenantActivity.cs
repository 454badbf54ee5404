namespace Kv.Actors.Tenants.Scheduling;

/// <summary>A member's report to its peers of the tenants that use it.</summary>
/// <param name="Active">The ids of the tenants with recent requests.</param>
/// <param name="Busy">Those of them that have recently used more than their share.</param>
internal sealed record TenantActivity(ulong Member, IReadOnlyList<int> Active, IReadOnlyList<int> Busy);
