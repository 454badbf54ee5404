using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.State;
using Kv.Gateway.Auth;

namespace Kv.Gateway.Consul;

/// <summary>Finds the user behind a token, and that user's rights.</summary>
/// <remarks><code>
///  USER:PASSWORD        a user with his password, for a client that has its token in its configuration
///  AbCd….1234, a JWT    what a login gave, as for etcd's clients
///  none                 the user in the client's certificate, if certificates name users
/// </code>
/// While auth is off, any token will do.
/// </remarks>
/// <param name="node">The member.</param>
/// <param name="authorizer">Knows the tokens of logins.</param>
/// <param name="passwords">Verifies passwords.</param>
internal sealed class ConsulUsers(Func<KvNode> node, Func<RequestAuthorizer> authorizer, Func<PasswordHasher> passwords)
{
    /// <summary>Finds what a request may read and write in a state.</summary>
    /// <exception cref="ConsulRefusal">The token is unknown, or there is none and nobody may do anything without.</exception>
    public async ValueTask<KeyAccess> FindAccessAsync(ConsulRequest request, StoreRoot root)
    {
        if (!root.Auth.IsEnabled)
        {
            return KeyAccess.All;
        }

        var error = root.Auth.FindAccess(await FindUserAsync(request, root).ConfigureAwait(false), out var access);
        return error == KvError.None ? access : throw ConsulRefusal.Of(error);
    }

    private async ValueTask<AuthCaller> FindUserAsync(ConsulRequest request, StoreRoot root)
    {
        var token = request.Token;
        if (token.Length == 0)
        {
            return request.CertificateName is { Length: > 0 } name ? new AuthCaller(name, root.Auth.Revision) : throw ConsulRefusal.PermissionDenied();
        }

        if (token.IndexOf(':', StringComparison.Ordinal) is > 0 and var colon)
        {
            var user = token[..colon];
            return await passwords().VerifyAsync(token[(colon + 1)..], root.Auth.Users.GetValueOrDefault(user)?.Login, request.Http.RequestAborted).ConfigureAwait(false) switch
            {
                true => new AuthCaller(user, root.Auth.Revision),
                false => throw ConsulRefusal.NoSuchToken(),
                null => throw ConsulRefusal.Of(KvError.RequestTooManyRequests),
            };
        }

        if (SimpleTokens.IndexOf(token) > root.AppliedIndex)
        {
            await node().Reads.LinearizableAsync(request.Http.RequestAborted).ConfigureAwait(false);       // this member has not applied the login yet
        }

        var caller = authorizer().FindCaller(token, root.Auth);
        return caller.Ok ? caller.Value : throw ConsulRefusal.Of(caller.Error);
    }
}
