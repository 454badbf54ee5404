using Grpc.Core;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Gateway.Auth;

namespace Kv.Gateway.Ui;

/// <summary>Serves <c>POST /ui/api/logout</c>, which ends the request's token on all members. A read-only web UI serves it too.</summary>
internal static class LogoutEndpoint
{
    /// <exception cref="RpcException">The token is invalid already, or the cluster has not committed the logout.</exception>
    public static async Task LogOutAsync(HttpContext http, UiSetup setup)
    {
        var (credentials, authenticator) = (Credentials.Of(http), setup.Authenticator());
        var root = (await authenticator.FindRootAsync(credentials, http.RequestAborted).ConfigureAwait(false)).OrRefuse();

        // Not as a UiUser: an outdated JWT must end too, because it still serves an administrator.
        var caller = root.Auth.IsEnabled ? authenticator.Identify(credentials, root.Auth).OrRefuse() : AuthCaller.Anonymous;
        var error = root.Auth.CheckUser(caller);
        if (error == KvError.None)
        {
            error = await Logout.EndAsync(setup.Node(), caller, CancellationToken.None).ConfigureAwait(false);      // also if the tab is closed now
        }

        if (error != KvError.None)
        {
            throw UiResponse.Exception(error);
        }

        await UiResponse.WriteAsync(http, static _ => { }).ConfigureAwait(false);
    }
}
