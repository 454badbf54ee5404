using System.Net.Http.Headers;
using Kv.Actors.Auth;

namespace Kv.Gateway.Peers;

/// <summary>The passwords at the peer port: this member's own, and those of its callers.</summary>
internal interface IPeerLogins : IDisposable
{
    /// <summary>The administrator's password in this member's settings, as a header; null without one.</summary>
    AuthenticationHeaderValue? Own { get; }

    /// <summary>Returns the administrator whose name and password a request has; null for any other request.</summary>
    /// <param name="auth">A state with authentication.</param>
    /// <exception cref="IOException">Too many logins are waiting.</exception>
    Task<AuthUser?> FindAdministratorAsync(HttpContext request, AuthState auth);

    /// <summary>Whether a request has the password of <see cref="Own"/>, which applies until authentication is enabled.</summary>
    bool HasOwnPassword(HttpContext request);
}
