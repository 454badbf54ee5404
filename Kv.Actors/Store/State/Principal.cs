using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.State;

/// <summary>An existing user and what it may do in one state. While auth is off, every client is one, without a name. Immutable.</summary>
/// <remarks>It does not refer to the keys of that state, so a connection may keep it.</remarks>
internal sealed class Principal
{
    private readonly AuthUser? _user;

    private Principal(AuthUser? user, KeyAccess access, bool isAdmin) => (_user, Access, IsAdmin) = (user, access, isAdmin);

    /// <summary>The user's name; empty while auth is off.</summary>
    public string User => _user?.Name ?? "";

    /// <summary>The keys that it may read and write.</summary>
    public KeyAccess Access { get; }

    /// <summary>Whether it passes <see cref="StoreRoot.CheckAdmin"/>.</summary>
    public bool IsAdmin { get; }

    /// <summary>Finds the user whose name a client has proved.</summary>
    /// <returns>The errors are those of <see cref="AuthState.FindAccess(AuthCaller, out KeyAccess)"/>.</returns>
    public static Outcome<Principal> Of(StoreRoot root, AuthCaller caller)
    {
        var error = root.Auth.FindAccess(caller, out var access);
        if (error != KvError.None)
        {
            return error;
        }

        var user = root.Auth.IsEnabled ? root.Auth.Users[caller.User] : null;
        return new Principal(user, access, user?.IsAdmin ?? root.CheckAdmin(caller) == KvError.None);
    }

    /// <summary>Does the same for a proof that does not expire when permissions change, such as a certificate.</summary>
    public static Outcome<Principal> Of(StoreRoot root, string user) => Of(root, new AuthCaller(user, root.Auth.Revision));

    /// <summary>Whether it may know a tenant's name and use its subtrees.</summary>
    public bool MayEnter(Tenant tenant) => _user is null || IsAdmin || _user.Has(tenant.RoleName);
}
