using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;

namespace Kv.Gateway.Auth;

/// <summary>Ends a token on all members.</summary>
internal static class Logout
{
    /// <summary>Ends the token with which a caller has identified itself. Without one, nothing changes.</summary>
    /// <returns>None once the logout is committed, or why it is not.</returns>
    public static async Task<KvError> EndAsync(KvNode node, AuthCaller caller, CancellationToken cancel)
    {
        if (caller.Login == 0)
        {
            return KvError.None;
        }

        if (!DataVersion.AllowsLogouts(node.PublishedState.Current))
        {
            return await EndAllOfUserAsync(node, caller.User, cancel).ConfigureAwait(false);
        }

        var ended = await node.ProposeAsync<object>(new InternalRaftRequest { Logout = new LogoutRequest() }, caller).ConfigureAwait(false);
        return ended.Error;
    }

    /// <summary>Stores a user's password again. It is the only entry by which a member of an older release ends a token.</summary>
    private static async Task<KvError> EndAllOfUserAsync(KvNode node, string name, CancellationToken cancel)
    {
        var root = await node.Reads.LinearizableAsync(cancel).ConfigureAwait(false);
        if (!root.Ok || !root.Value.Auth.Users.TryGetValue(name, out var user))
        {
            return root.Error;
        }

        var same = new AuthUserChangePasswordRequest { Name = name, HashedPassword = user.Login.Hash.ToBase64() };
        var stored = await node.Setup.Proposer.ProposeOwnAsync<object>(new InternalRaftRequest { AuthUserChangePassword = same }).ConfigureAwait(false);
        return stored.Error;
    }
}
