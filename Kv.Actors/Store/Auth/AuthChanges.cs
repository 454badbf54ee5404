using System.Collections.Immutable;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Auth;

/// <summary>Applies changes to users, roles and the auth switch. Each request has a pure method that returns the next state or an error.</summary>
/// <remarks>Passwords arrive as hashes, so no clear-text password is replicated.</remarks>
internal static class AuthChanges
{
    /// <summary>Enables auth. This needs a user root with the role root, and does not raise the auth revision.</summary>
    public static Outcome<AuthState> Enable(AuthState state)
    {
        ArgumentNullException.ThrowIfNull(state);
        if (state.IsEnabled)
        {
            return state;
        }

        if (!state.Users.TryGetValue(AuthState.Root, out var root))
        {
            return KvError.RootUserNotExist;
        }

        return root.IsAdmin ? state.With(isEnabled: true) : KvError.RootRoleNotExist;
    }

    /// <summary>Disables auth. Each user's credentials are replaced by a copy, which invalidates all earlier tokens.</summary>
    public static Outcome<AuthState> Disable(AuthState state)
    {
        ArgumentNullException.ThrowIfNull(state);
        return state.IsEnabled
            ? Changed(
                state, users: state.Users.SetItems(
                    state.Users.Select(static user => KeyValuePair.Create(user.Key, user.Value with { Login = user.Value.Login.Renewed() }))))
                    .With(isEnabled: false)
            : state;
    }

    /// <summary>Adds a user.</summary>
    public static Outcome<AuthState> Apply(AuthState state, AuthUserAddRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (request.Name.Length == 0)
        {
            return KvError.UserEmpty;
        }

        if (state.Users.ContainsKey(request.Name))
        {
            return KvError.UserAlreadyExist;
        }

        var options = request.Options ?? new UserAddOptions();
        var hash = options.NoPassword ? ByteString.Empty : HashIn(request.HashedPassword);
        return Changed(state, users: state.Users.Add(request.Name, new AuthUser(request.Name, [], new AuthLogin(hash, options))), added: request);
    }

    /// <summary>Removes a user.</summary>
    public static Outcome<AuthState> Apply(AuthState state, AuthUserDeleteRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (state.IsEnabled && request.Name == AuthState.Root)
        {
            return KvError.InvalidAuthMgmt;
        }

        return state.Users.ContainsKey(request.Name) ? Changed(state, users: state.Users.Remove(request.Name)) : KvError.UserNotFound;
    }

    /// <summary>Changes a user's password; a user created without one stays without.</summary>
    public static Outcome<AuthState> Apply(AuthState state, AuthUserChangePasswordRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (!state.Users.TryGetValue(request.Name, out var user))
        {
            return KvError.UserNotFound;
        }

        var hash = user.Login.IsWithoutPassword ? ByteString.Empty : HashIn(request.HashedPassword);
        return Changed(state, users: state.Users.SetItem(user.Name, user with { Login = new AuthLogin(hash, user.Login.Options) }), added: request);
    }

    /// <summary>Ends one login of a user. The auth revision stays, so that no JWT becomes outdated, unless the user's list of logouts is full.</summary>
    public static Outcome<AuthState> LogOut(AuthState state, string name, ulong login)
    {
        ArgumentNullException.ThrowIfNull(state);
        if (!state.Users.TryGetValue(name, out var user))
        {
            return KvError.UserNotFound;
        }

        if (user.Logouts.Logins.Count < Logouts.MaxLogins)
        {
            var logouts = user.Logouts with { Logins = user.Logouts.Logins.Add(login) };
            return state.With(users: state.Users.SetItem(name, user with { Logouts = logouts }));
        }

        var withoutTokens = user with { Login = user.Login.Renewed(), Logouts = new Logouts([login], state.Revision + 1) };
        return Changed(state, users: state.Users.SetItem(name, withoutTokens));
    }

    /// <summary>Grants a user a role. The role root need not exist.</summary>
    public static Outcome<AuthState> Apply(AuthState state, AuthUserGrantRoleRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (!state.Users.TryGetValue(request.User, out var user))
        {
            return KvError.UserNotFound;
        }

        if (request.Role != AuthState.Root && !state.Roles.ContainsKey(request.Role))
        {
            return KvError.RoleNotFound;
        }

        var granted = user with { Roles = user.Roles.Add(request.Role).Sort(StringComparer.Ordinal) };
        return user.Has(request.Role) ? state : Changed(state, users: state.Users.SetItem(user.Name, granted), added: request);
    }

    /// <summary>Revokes a role from a user.</summary>
    public static Outcome<AuthState> Apply(AuthState state, AuthUserRevokeRoleRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (state.IsEnabled && request is { Name: AuthState.Root, Role: AuthState.Root })
        {
            return KvError.InvalidAuthMgmt;
        }

        if (!state.Users.TryGetValue(request.Name, out var user))
        {
            return KvError.UserNotFound;
        }

        return user.Has(request.Role)
            ? Changed(state, users: state.Users.SetItem(user.Name, user with { Roles = user.Roles.Remove(request.Role) }))
            : KvError.RoleNotGranted;
    }

    /// <summary>Adds a role without permissions.</summary>
    public static Outcome<AuthState> Apply(AuthState state, AuthRoleAddRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (request.Name.Length == 0)
        {
            return KvError.RoleEmpty;
        }

        return state.Roles.ContainsKey(request.Name)
            ? KvError.RoleAlreadyExist
            : Changed(state, roles: state.Roles.Add(request.Name, new Role { Name = ByteString.CopyFromUtf8(request.Name) }), added: request);
    }

    /// <summary>Removes a role, also from the users that hold it.</summary>
    public static Outcome<AuthState> Apply(AuthState state, AuthRoleDeleteRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (state.IsEnabled && request.Role == AuthState.Root)
        {
            return KvError.InvalidAuthMgmt;
        }

        if (!state.Roles.ContainsKey(request.Role))
        {
            return KvError.RoleNotFound;
        }

        var holders = state.Users.Values.Where(user => user.Has(request.Role))
            .Select(user => KeyValuePair.Create(user.Name, user with { Roles = user.Roles.Remove(request.Role) }));
        return Changed(state, state.Users.SetItems(holders), state.Roles.Remove(request.Role));
    }

    /// <summary>Grants a role a permission, or changes the type of the one that it has for the same keys.</summary>
    public static Outcome<AuthState> Apply(AuthState state, AuthRoleGrantPermissionRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (request.Perm is not { } granted)
        {
            return KvError.PermissionNotGiven;
        }

        if (!PermissionRecords.IsValid(granted))
        {
            return KvError.InvalidAuthMgmt;
        }

        if (!state.Roles.TryGetValue(request.Name, out var role))
        {
            return KvError.RoleNotFound;
        }

        var permissions = role.KeyPermission.Where(permission => !PermissionRecords.Is(permission, granted.Key, granted.RangeEnd)).Append(granted.Clone());
        return Changed(state, roles: state.Roles.SetItem(request.Name, RoleOf(role.Name, permissions)), added: request);
    }

    /// <summary>Revokes the permission of a role for exactly these keys.</summary>
    public static Outcome<AuthState> Apply(AuthState state, AuthRoleRevokePermissionRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (!state.Roles.TryGetValue(request.Role, out var role))
        {
            return KvError.RoleNotFound;
        }

        var left = role.KeyPermission.Where(permission => !PermissionRecords.Is(permission, request.Key, request.RangeEnd)).ToList();
        return left.Count == role.KeyPermission.Count
            ? KvError.PermissionNotGranted
            : Changed(state, roles: state.Roles.SetItem(request.Role, RoleOf(role.Name, left)));
    }

    private static Role RoleOf(ByteString name, IEnumerable<Permission> permissions)
    {
        var role = new Role { Name = name };
        role.KeyPermission.AddRange(permissions.Order(Comparer<Permission>.Create(PermissionRecords.Compare)));
        return role;
    }

    private static AuthState Changed(
        AuthState state, ImmutableSortedDictionary<string, AuthUser>? users = null, ImmutableSortedDictionary<string, Role>? roles = null,
        IMessage? added = null) =>
        state.With(revision: state.Revision + 1, users: users, roles: roles, added: added);

    /// <summary>Decodes the base64 bcrypt hash of a request; anything else becomes a hash that matches no password.</summary>
    private static ByteString HashIn(string base64)
    {
        var bytes = new byte[base64.Length];
        return Base64Text.TryDecode(base64, bytes, out var written) ? ByteString.CopyFrom(bytes, 0, written) : ByteString.Empty;
    }
}
