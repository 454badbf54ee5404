using System.Net;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.State;
using Kv.Gateway.Audit;
using Kv.Gateway.Auth;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Authenticates a request by its Consul token. While auth is disabled, every token is accepted.</summary>
/// <remarks><code>
///  USER:PASSWORD        for clients that have a fixed token in their configuration
///  AbCd….1234, a JWT    the token from a login, as for etcd's clients
///  none                 the user in the client certificate, if certificates identify users
/// </code></remarks>
internal sealed class ConsulUsers(Func<KvNode> node, Func<RequestAuthorizer> authorizer, Func<PasswordHasher> passwords, FailedLogins failedLogins)
{
    /// <summary>Returns the permissions of a request in a state, and its user's name, which is empty while auth is disabled.</summary>
    public async ValueTask<(Outcome<KeyAccess> Access, string User)> FindAccessAsync(ConsulRequest request, StoreRoot root)
    {
        if (!root.Auth.IsEnabled)
        {
            return (KeyAccess.All, "");
        }

        var user = await FindUserAsync(request, root).ConfigureAwait(false);
        if (!user.Ok)
        {
            return (user.Error, "");
        }

        AuditScope.Current?.LoggedIn(user.Value.User);
        HttpSamples.LoggedIn(request.Http, user.Value.User);
        TenantConnections.Note(node(), user.Value.User, request.Http.Features);
        var error = root.Auth.FindAccess(user.Value, out var access);
        if (error != KvError.None)
        {
            return (error, "");
        }

        return (access, user.Value.User);
    }

    private async ValueTask<Outcome<AuthCaller>> FindUserAsync(ConsulRequest request, StoreRoot root)
    {
        var token = request.Token;
        if (token.Length == 0)
        {
            return request.CertificateName is { Length: > 0 } name ? new AuthCaller(name, root.Auth.Revision) : KvError.PermissionDenied;
        }

        if (token.IndexOf(':', StringComparison.Ordinal) is > 0 and var colon)
        {
            var user = token[..colon];
            var login = root.Auth.Users.GetValueOrDefault(user)?.Login;
            return await passwords().VerifyAsync(token[(colon + 1)..], login, request.Http.RequestAborted).ConfigureAwait(false) switch
            {
                true => new AuthCaller(user, root.Auth.Revision),
                false => RefuseLogin(request.Http.Connection, user, root),
                null => KvError.RequestTooManyRequests,
            };
        }

        if (SimpleTokens.IndexOf(token) > root.AppliedIndex)
        {
            await node().Reads.LinearizableAsync(request.Http.RequestAborted).ConfigureAwait(false);       // this member has not applied the login yet
        }

        return authorizer().FindCaller(token, root.Auth);
    }

    /// <summary>The logs get the name only if there is such a user. Otherwise the text before the colon may be part of a secret.</summary>
    private KvError RefuseLogin(ConnectionInfo connection, string name, StoreRoot root)
    {
        var user = root.Auth.Users.ContainsKey(name) ? name : "";
        var remote = connection.RemoteIpAddress is { } address ? new IPEndPoint(address, connection.RemotePort) : null;
        AuditScope.Current?.LoginRefused(user);
        failedLogins.Add(user, ErrorMap.Text(KvError.AuthFailed), remote);
        return KvError.InvalidAuthToken;
    }
}
