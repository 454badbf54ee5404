namespace Kv.Actors.Tenants.Admission;

/// <summary>A tenant's clients on one member, and its requests since that member's start.</summary>
internal sealed record TenantLoad(int Id, long Requests, long Refusals, double UsedSeconds, double WaitedSeconds, int Connections = 0, int Watchers = 0);
