using System.Buffers.Text;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Gateway.Config;
using Kv.Gateway.Grpc;
using Kv.Gateway.Peers;

namespace Kv.Gateway.Auth;

/// <summary>Verifies the passwords at the peer port, which come in Basic authentication.</summary>
/// <param name="options">Has root's password or, during a takeover, that of an administrator of the etcd, whose users the cluster copies.</param>
internal sealed class PeerLogins(KvServerOptions options, int bcryptCost, FailedLogins failures) : IPeerLogins
{
    private const string Basic = "Basic";

    private readonly PasswordHasher _passwords = new(bcryptCost);

    /// <inheritdoc/>
    public AuthenticationHeaderValue? Own =>
        OwnLogin() is { } login ? new AuthenticationHeaderValue(Basic, Convert.ToBase64String(Encoding.UTF8.GetBytes(login))) : null;

    /// <inheritdoc/>
    public async Task<AuthUser?> FindAdministratorAsync(HttpContext request, AuthState auth)
    {
        if (LoginOf(request).Split(':', 2) is not [var name, var password])
        {
            return null;
        }

        var user = auth.Users.GetValueOrDefault(name);
        var error = await Authenticator.CheckPasswordAsync(_passwords, auth, name, password, request.RequestAborted).ConfigureAwait(false);
        if (error == KvError.RequestTooManyRequests)
        {
            throw new IOException(ErrorMap.Text(error));
        }

        if (error != KvError.None)
        {
            var remote = request.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, request.Connection.RemotePort) : null;
            failures.Add(user?.Name ?? "", ErrorMap.Text(error), remote);
        }

        return error == KvError.None && user is { IsAdmin: true } ? user : null;
    }

    /// <inheritdoc/>
    public bool HasOwnPassword(HttpContext request) =>
        OwnLogin() is { } own && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(LoginOf(request)), Encoding.UTF8.GetBytes(own));

    /// <inheritdoc/>
    public void Dispose() => _passwords.Dispose();

    /// <summary>Returns the name and the password with a colon between them; empty without them.</summary>
    private static string LoginOf(HttpContext request) =>
        AuthenticationHeaderValue.TryParse(request.Request.Headers.Authorization, out var header)
        && header.Scheme.Equals(Basic, StringComparison.OrdinalIgnoreCase) && header.Parameter is { } encoded && Base64.IsValid(encoded)
            ? Encoding.UTF8.GetString(Convert.FromBase64String(encoded))
            : "";

    private string? OwnLogin()
    {
        if (options.TakeOver is not { User.Length: > 0 } takeover)
        {
            return options.RootPassword is { } password ? $"{AuthState.Root}:{password}" : null;
        }

        try
        {
            return $"{takeover.User}:{takeover.ReadPassword()}";
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return null;                                       // the takeover reports it, unless it has ended and needs no password
        }
    }
}
