namespace Kv.Actors.Tenants.Admission;

/// <summary>The settings under <c>kv.tenants</c>, which <c>hocon/reference.conf</c> explains.</summary>
internal sealed record TenantLimits(double BusyShare, TimeSpan MaxWait, int MaxWaiting, int MaxScanKeys, TimeSpan MaxClaim);
