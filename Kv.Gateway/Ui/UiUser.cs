using Grpc.Core;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Gateway.Auth;

namespace Kv.Gateway.Ui;

/// <summary>The user of a web UI request, identified by token or certificate, and the state from which the request is served.</summary>
/// <param name="Root">The state.</param>
/// <param name="Name">The user's name; null when auth is off or the user is not logged in.</param>
/// <param name="Access">The keys that the user may read.</param>
/// <param name="IsAdmin">Whether the user has the role root, or auth is off.</param>
internal sealed record UiUser(StoreRoot Root, string? Name, KeyAccess Access, bool IsAdmin)
{
    /// <summary>Whether auth is on and the user is not logged in.</summary>
    public bool IsAnonymous => Root.Auth.IsEnabled && Name is null;

    /// <summary>Authenticates a request.</summary>
    /// <param name="setup">Provides the authenticator.</param>
    /// <param name="needsUser">Whether a request without a login is refused.</param>
    /// <exception cref="RpcException">UNAUTHENTICATED when the user must log in.</exception>
    public static async ValueTask<UiUser> FindAsync(HttpContext http, UiSetup setup, bool needsUser = true)
    {
        var (credentials, authenticator) = (Credentials.Of(http), setup.Authenticator());
        var root = (await authenticator.FindRootAsync(credentials, http.RequestAborted).ConfigureAwait(false)).OrRefuse();
        var found = await authenticator.FindAsync(credentials, root, http).ConfigureAwait(false);
        if (found.Error == KvError.UserEmpty && !needsUser)
        {
            return new UiUser(root, null, KeyAccess.None, IsAdmin: false);
        }

        var user = found.OrRefuse();
        return new UiUser(root, root.Auth.IsEnabled ? user.User : null, user.Access, user.IsAdmin);
    }

    /// <summary>Returns the state of the keys.</summary>
    /// <exception cref="RpcException">A takeover is still copying the keys.</exception>
    public Actors.Mvcc.MvccRoot Keys() => Root.Kv.IsPartial ? throw UiResponse.Exception(Root.Kv.PartialError) : Root.Kv;

    /// <summary>Returns the state with the user's permissions, as the rules of Consul's adapter take it.</summary>
    /// <exception cref="RpcException">A takeover is still copying the keys.</exception>
    public StoreView View() => Root.Kv.IsPartial ? throw UiResponse.Exception(Root.Kv.PartialError) : new StoreView(Root, Access) { User = Name ?? "" };
}
