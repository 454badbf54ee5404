namespace Kv.Actors.Auth;

/// <summary>The client behind a request, as the limits of tenants and leases need it.</summary>
/// <param name="User">The client's user if an adapter writes for it as root; otherwise null.</param>
/// <param name="IsExempt">Whether the request neither waits nor needs room in a tenant's quota.</param>
/// <param name="Aborted">Returns the token that is cancelled when the client has gone.</param>
/// <param name="Address">The IP address of a client that asks for a lease.</param>
internal sealed record RequestOrigin(string? User = null, bool IsExempt = false, Func<CancellationToken>? Aborted = null, string? Address = null);
