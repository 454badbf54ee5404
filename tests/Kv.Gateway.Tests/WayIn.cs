namespace Kv.Gateway.Tests;

/// <summary>One way for requests to reach the store. Each function makes a request, and returns its error or <see cref="AdmissionHost.Done"/>.</summary>
/// <param name="Protocol">The name of its class in the protocol list; null for extensions, which have none.</param>
/// <param name="Write">Writes a new key of the tenant <c>t</c>, with a value of this size.</param>
/// <param name="Lease">Gets a new lease.</param>
/// <param name="LeaseError">A part of the error at the limit of leases.</param>
/// <param name="SpaceError">A part of the error for a full store or tenant.</param>
internal sealed record WayIn(
    string? Protocol,
    Func<AdmissionHost, Task<string>> Read,
    Func<AdmissionHost, int, Task<string>> Write,
    Func<AdmissionHost, Task<string>> Lease,
    string LeaseError = "too many leases",
    string SpaceError = "database space exceeded")
{
    public bool IsExemptFromTenants => Protocol is null;
}
