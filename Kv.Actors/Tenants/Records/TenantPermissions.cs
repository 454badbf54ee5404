using Google.Protobuf;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Tenants.Records;

/// <summary>Keeps a tenant's role in step with its definition. Permissions and holders that an operator has added to the role stay.</summary>
/// <remarks>Steps that are not needed are skipped or refused. So a change of limits keeps the auth revision, and with it all JWTs.</remarks>
internal static class TenantPermissions
{
    /// <param name="before">The previous definition; null for a new tenant.</param>
    public static AuthState Update(AuthState auth, Tenant? before, Tenant tenant)
    {
        var role = tenant.RoleName;
        auth = AuthChanges.Apply(auth, new AuthRoleAddRequest { Name = role }).Value ?? auth;
        foreach (var lost in (before?.Prefixes ?? []).Except(tenant.Prefixes).Select(PermissionFor))
        {
            auth = AuthChanges.Apply(auth, new AuthRoleRevokePermissionRequest { Role = role, Key = lost.Key, RangeEnd = lost.RangeEnd }).Value ?? auth;
        }

        foreach (var missing in tenant.Prefixes.Select(PermissionFor).Except(auth.Roles[role].KeyPermission))
        {
            auth = AuthChanges.Apply(auth, new AuthRoleGrantPermissionRequest { Name = role, Perm = missing }).Value ?? auth;
        }

        foreach (var user in (before?.Users ?? []).Except(tenant.Users))
        {
            auth = AuthChanges.Apply(auth, new AuthUserRevokeRoleRequest { Name = user, Role = role }).Value ?? auth;
        }

        foreach (var user in tenant.Users)
        {
            auth = AuthChanges.Apply(auth, new AuthUserGrantRoleRequest { User = user, Role = role }).Value ?? auth;
        }

        return auth;
    }

    public static AuthState Remove(AuthState auth, Tenant tenant) =>
        AuthChanges.Apply(auth, new AuthRoleDeleteRequest { Role = tenant.RoleName }).Value ?? auth;

    private static Permission PermissionFor(string prefix)
    {
        var range = KeyRange.Prefix(prefix);
        return new Permission { PermType = Permission.Types.Type.Readwrite, Key = ByteString.CopyFrom(range.Key), RangeEnd = ByteString.CopyFrom(range.End) };
    }
}
