using Grpc.Core;
using Kv.Actors.Extensions;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;

namespace Kv.Client.Administration;

/// <summary>
/// Manages users, roles and permissions, like <c>etcdctl user</c>, <c>role</c> and <c>auth</c>. With authentication on, most calls
/// need a user with the role <c>root</c>.
/// </summary>
/// <remarks>
/// Permissions are granted to roles, and roles to users. Authentication needs a user <c>root</c> with the role <c>root</c>, who can do everything.
/// </remarks>
/// <example><code>
/// await kv.Auth.AddRoleAsync("shop");
/// await kv.Auth.GrantPermissionAsync("shop", KvRange.Prefix("shop/"), KvAccess.ReadWrite);
/// await kv.Auth.AddUserAsync("alice", password: text);
/// await kv.Auth.GrantRoleAsync("alice", "shop");
///
/// await kv.Auth.AddUserAsync("root", password: text);
/// await kv.Auth.GrantRoleAsync("root", "root");
/// await kv.Auth.EnableAsync();                             // from now on clients need KvClientOptions.User
///
/// await using var admin = new KvClient(new KvClientOptions { User = "root", Password = text });
/// var status = await admin.Auth.GetStatusAsync();
/// Console.WriteLine($"{(status.IsEnabled ? "on" : "off")}, {status.Revision} changes: {string.Join(", ", await admin.Auth.ListUsersAsync())}");
/// foreach (var role in await admin.Auth.ListRolesAsync())
/// {
///     foreach (var permission in await admin.Auth.GetPermissionsAsync(role))
///     {
///         Console.WriteLine($"{role} may {permission.Access} {permission.Keys}");
///     }
/// }
///
/// await admin.Auth.AddUserWithoutPasswordAsync("billing");             // presents a certificate with this name
/// await admin.Auth.ChangePasswordAsync("alice", text);
/// if ((await admin.Auth.GetRolesAsync("alice")).Contains("shop")) { await admin.Auth.RevokeRoleAsync("alice", "shop"); }
/// await admin.Auth.RevokePermissionAsync("shop", KvRange.Prefix("shop/"));
/// await admin.Auth.DeleteRoleAsync("shop");
/// await admin.Auth.DeleteUserAsync("alice");
/// await admin.Auth.DisableAsync();
/// </code></example>
public class KvAuth
{
    private readonly KvConnection? _connection;

    internal KvAuth(KvConnection connection) => _connection = connection;

    /// <summary>Creates a mock for unit tests.</summary>
    protected KvAuth()
    {
    }

    private KvConnection Connection => _connection ?? throw StandIn.Exception(nameof(KvAuth));

    /// <summary>Turns authentication on. From then on every client needs a user.</summary>
    /// <exception cref="KvException">There is no user <c>root</c>, or it does not have the role <c>root</c>.</exception>
    public virtual Task EnableAsync(CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.AuthEnable, new AuthEnableRequest(), cancellationToken);

    /// <summary>Turns authentication off, so that every client can do everything. Users and roles are kept.</summary>
    public virtual Task DisableAsync(CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.AuthDisable, new AuthDisableRequest(), cancellationToken);

    /// <summary>Returns whether authentication is on.</summary>
    public virtual async Task<KvAuthStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            var status = await Connection.CallAsync(AdministrationRpcs.AuthStatus, new AuthStatusRequest(), cancellationToken).ConfigureAwait(false);
            return new KvAuthStatus { IsEnabled = status.Enabled, Revision = (long)status.AuthRevision };
        }
        catch (KvException refusal) when (refusal.StatusCode == StatusCode.Unimplemented)
        {
            return new KvAuthStatus { IsEnabled = await IsEnabledAsync(cancellationToken).ConfigureAwait(false) };
        }
    }

    /// <summary>Adds a user, who has no permissions until you grant a role.</summary>
    /// <exception cref="KvException">There is already one with this name.</exception>
    public virtual Task AddUserAsync(string name, string password, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(
            AdministrationRpcs.UserAdd, new AuthUserAddRequest { Name = Name(name), Password = StrictUtf8.Check(password), Options = new UserAddOptions() },
            cancellationToken);

    /// <summary>Adds a user without a password, who authenticates with a certificate that has the user's name as its common name.</summary>
    /// <inheritdoc cref="AddUserAsync"/>
    public virtual Task AddUserWithoutPasswordAsync(string name, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(
            AdministrationRpcs.UserAdd, new AuthUserAddRequest { Name = Name(name), Options = new UserAddOptions { NoPassword = true } }, cancellationToken);

    /// <summary>Deletes a user.</summary>
    public virtual Task DeleteUserAsync(string name, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.UserDelete, new AuthUserDeleteRequest { Name = Name(name) }, cancellationToken);

    /// <summary>Changes a user's password. Clients with the old one are refused the next time that they have to authenticate.</summary>
    public virtual Task ChangePasswordAsync(string name, string password, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(
            AdministrationRpcs.UserChangePassword, new AuthUserChangePasswordRequest { Name = Name(name), Password = StrictUtf8.Check(password) },
            cancellationToken);

    /// <summary>Lists the names of the users.</summary>
    public virtual async Task<IReadOnlyList<string>> ListUsersAsync(CancellationToken cancellationToken = default) =>
        [.. (await Connection.CallAsync(AdministrationRpcs.UserList, new AuthUserListRequest(), cancellationToken).ConfigureAwait(false)).Users];

    /// <summary>Lists a user's roles. Every user can list their own.</summary>
    public virtual async Task<IReadOnlyList<string>> GetRolesAsync(string user, CancellationToken cancellationToken = default) =>
        [.. (await Connection.CallAsync(
            AdministrationRpcs.UserGet, new AuthUserGetRequest { Name = Name(user) }, cancellationToken).ConfigureAwait(false)).Roles];

    /// <summary>Grants a role to a user.</summary>
    public virtual Task GrantRoleAsync(string user, string role, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = Name(user), Role = Name(role) }, cancellationToken);

    /// <summary>Revokes a role from a user.</summary>
    public virtual Task RevokeRoleAsync(string user, string role, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.UserRevokeRole, new AuthUserRevokeRoleRequest { Name = Name(user), Role = Name(role) }, cancellationToken);

    /// <summary>Adds a role without permissions.</summary>
    public virtual Task AddRoleAsync(string role, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.RoleAdd, new AuthRoleAddRequest { Name = Name(role) }, cancellationToken);

    /// <summary>Deletes a role and revokes it from its users.</summary>
    public virtual Task DeleteRoleAsync(string role, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.RoleDelete, new AuthRoleDeleteRequest { Role = Name(role) }, cancellationToken);

    /// <summary>Lists the names of the roles.</summary>
    public virtual async Task<IReadOnlyList<string>> ListRolesAsync(CancellationToken cancellationToken = default) =>
        [.. (await Connection.CallAsync(AdministrationRpcs.RoleList, new AuthRoleListRequest(), cancellationToken).ConfigureAwait(false)).Roles];

    /// <summary>Lists the permissions of a role.</summary>
    public virtual async Task<IReadOnlyList<KvPermission>> GetPermissionsAsync(string role, CancellationToken cancellationToken = default)
    {
        var found = await Connection.CallAsync(
            AdministrationRpcs.RoleGet, new AuthRoleGetRequest { Role = Name(role) }, cancellationToken).ConfigureAwait(false);
        return [.. found.Perm.Select(static one => new KvPermission { Keys = KvRange.Of(one.Key, one.RangeEnd), Access = (KvAccess)one.PermType })];
    }

    /// <summary>Grants a permission to a role, or changes the one that it has for the same keys.</summary>
    /// <param name="keys">One key, or a range such as <c>KvRange.Prefix("shop/")</c>.</param>
    /// <param name="access">The kind of access.</param>
    public virtual Task GrantPermissionAsync(string role, KvRange keys, KvAccess access, CancellationToken cancellationToken = default)
    {
        var permission = new Permission { Key = keys.Start.ToProto(), RangeEnd = keys.End.ToProto(), PermType = (Permission.Types.Type)access };
        return Connection.CallAsync(
            AdministrationRpcs.RoleGrantPermission, new AuthRoleGrantPermissionRequest { Name = Name(role), Perm = permission }, cancellationToken);
    }

    /// <summary>Revokes a permission from a role.</summary>
    /// <param name="keys">The exact range that was granted, not a part of it.</param>
    public virtual Task RevokePermissionAsync(string role, KvRange keys, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(
            AdministrationRpcs.RoleRevokePermission,
            new AuthRoleRevokePermissionRequest { Role = Name(role), Key = keys.Start.ToProto(), RangeEnd = keys.End.ToProto() }, cancellationToken);

    private static string Name(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return StrictUtf8.Check(name);
    }

    /// <summary>
    /// Determines the status of an etcd before 3.5, which has no such call but reports disabled authentication when a client tries to authenticate.
    /// </summary>
    private async Task<bool> IsEnabledAsync(CancellationToken cancellationToken)
    {
        try
        {
            await Connection.CallAsync(Rpcs.Authenticate, new AuthenticateRequest { Name = "?" }, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (KvException refusal) when (refusal is not KvUnavailableException)
        {
            return !refusal.ServerMessage.Contains("authentication is not enabled", StringComparison.Ordinal);
        }
    }
}

/// <summary>Whether authentication is on.</summary>
public sealed record KvAuthStatus
{
    /// <summary>Whether clients need a user.</summary>
    public bool IsEnabled { get; init; }

    /// <summary>Number of changes to users and roles; 0 for an etcd before 3.5, which does not report it.</summary>
    public long Revision { get; init; }
}

/// <summary>A permission of a role.</summary>
public sealed record KvPermission
{
    /// <summary>The keys.</summary>
    public required KvRange Keys { get; init; }

    /// <summary>The kind of access to them.</summary>
    public required KvAccess Access { get; init; }
}

/// <summary>Kinds of access.</summary>
public enum KvAccess
{
    /// <summary>To read and watch.</summary>
    Read,

    /// <summary>To write and delete.</summary>
    Write,

    /// <summary>Both.</summary>
    ReadWrite,
}
