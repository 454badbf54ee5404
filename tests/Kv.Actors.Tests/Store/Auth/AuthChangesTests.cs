using Google.Protobuf;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Xunit;
using static Kv.Actors.Tests.Auth.AuthStates;

namespace Kv.Actors.Tests.Auth;

public sealed class AuthChangesTests
{
    [Fact]
    public void Auth_is_enabled_only_with_a_root_user_that_has_the_root_role()
    {
        var state = AuthState.Empty;
        Assert.Equal(KvError.RootUserNotExist, AuthChanges.Enable(state).Error);
        state = state.AddUser("root");
        Assert.Equal(KvError.RootRoleNotExist, AuthChanges.Enable(state).Error);
        state = state.Grant("root", "root");                   // the role itself need not exist
        var enabled = AuthChanges.Enable(state).Value!;
        Assert.Equal((true, state.Revision), (enabled.IsEnabled, enabled.Revision));
        Assert.Same(enabled, AuthChanges.Enable(enabled).Value);
    }

    [Fact]
    public void Every_change_raises_the_auth_revision_and_a_no_op_does_not()
    {
        var state = AuthState.Empty;
        Assert.Equal(1UL, state.Revision);
        state = state.AddUser("root").Grant("root", "root").AddRole("r").AddUser("a").Grant("a", "r").Permit("r", "k");
        Assert.Equal(7UL, state.Revision);
        Assert.Same(state, state.Grant("a", "r"));
        state = AuthChanges.Enable(state).Value!;
        Assert.Equal(7UL, state.Revision);
        state = AuthChanges.Disable(state).Value!;
        Assert.Equal(8UL, state.Revision);
        Assert.Same(state, AuthChanges.Disable(state).Value);
    }

    [Fact]
    public void Users_and_roles_are_refused_with_etcds_errors()
    {
        var state = AuthState.Empty.AddUser("root").Grant("root", "root").AddUser("a").AddRole("r").AddRole("root");
        Assert.Equal(KvError.UserEmpty, AuthChanges.Apply(state, new AuthUserAddRequest()).Error);
        Assert.Equal(KvError.UserAlreadyExist, AuthChanges.Apply(state, new AuthUserAddRequest { Name = "a" }).Error);
        Assert.Equal(KvError.UserNotFound, AuthChanges.Apply(state, new AuthUserDeleteRequest { Name = "b" }).Error);
        Assert.Equal(KvError.UserNotFound, AuthChanges.Apply(state, new AuthUserChangePasswordRequest { Name = "b" }).Error);
        Assert.Equal(KvError.UserNotFound, AuthChanges.Apply(state, new AuthUserGrantRoleRequest { User = "b", Role = "r" }).Error);
        Assert.Equal(KvError.RoleNotFound, AuthChanges.Apply(state, new AuthUserGrantRoleRequest { User = "a", Role = "s" }).Error);
        Assert.Equal(KvError.RoleNotGranted, AuthChanges.Apply(state, new AuthUserRevokeRoleRequest { Name = "a", Role = "r" }).Error);
        Assert.Equal(KvError.RoleEmpty, AuthChanges.Apply(state, new AuthRoleAddRequest()).Error);
        Assert.Equal(KvError.RoleAlreadyExist, AuthChanges.Apply(state, new AuthRoleAddRequest { Name = "r" }).Error);
        Assert.Equal(KvError.RoleNotFound, AuthChanges.Apply(state, new AuthRoleDeleteRequest { Role = "s" }).Error);
        Assert.Equal(KvError.PermissionNotGiven, AuthChanges.Apply(state, new AuthRoleGrantPermissionRequest { Name = "r" }).Error);
        Assert.Equal(KvError.PermissionNotGranted, AuthChanges.Apply(state, new AuthRoleRevokePermissionRequest { Role = "r", Key = B("k") }).Error);
        var enabled = AuthChanges.Enable(state).Value!;
        Assert.Equal(KvError.InvalidAuthMgmt, AuthChanges.Apply(enabled, new AuthUserDeleteRequest { Name = "root" }).Error);
        Assert.Equal(KvError.InvalidAuthMgmt, AuthChanges.Apply(enabled, new AuthUserRevokeRoleRequest { Name = "root", Role = "root" }).Error);
        Assert.Equal(KvError.InvalidAuthMgmt, AuthChanges.Apply(enabled, new AuthRoleDeleteRequest { Role = "root" }).Error);
        Assert.True(AuthChanges.Apply(state, new AuthRoleDeleteRequest { Role = "root" }).Ok);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("", "\0")]
    [InlineData("k", "k")]
    [InlineData("k", "a")]
    public void A_permission_for_an_empty_range_is_refused(string key, string end) =>
        Assert.Equal(KvError.InvalidAuthMgmt, AuthChanges.Apply(
            AuthState.Empty.AddRole("r"), new AuthRoleGrantPermissionRequest { Name = "r", Perm = new Permission { Key = B(key), RangeEnd = B(end) } }).Error);

    [Fact]
    public void A_permission_for_the_same_keys_replaces_the_previous_one()
    {
        var state = AuthState.Empty.AddRole("r").Permit("r", "k", "m").Permit("r", "a").Permit("r", "k").Permit("r", "k", "m", Permission.Types.Type.Write);
        Assert.Equal(
            [("a", "", Permission.Types.Type.Read), ("k", "", Permission.Types.Type.Read), ("k", "m", Permission.Types.Type.Write)],
            state.Roles["r"].KeyPermission.Select(static one => (one.Key.ToStringUtf8(), one.RangeEnd.ToStringUtf8(), one.PermType)));
    }

    [Fact]
    public void A_deleted_role_is_removed_from_its_users()
    {
        var state = AuthState.Empty.AddRole("r").AddRole("s").AddUser("a").Grant("a", "s").Grant("a", "r").Permit("r", "k");
        Assert.Equal(["r", "s"], state.Users["a"].Roles);
        state = AuthChanges.Apply(state, new AuthRoleDeleteRequest { Role = "r" }).Value!;
        Assert.Equal(["s"], state.Users["a"].Roles);
        state = state.AddRole("r").Permit("r", "k");            // a new role of that name has no users
        Assert.Equal(["s"], state.Users["a"].Roles);
    }

    [Fact]
    public void Records_stored_by_etcd_round_trip_unchanged()
    {
        var stored = new User { Name = B("old"), Password = B("$2a$10$x"), Roles = { "a", "b" } };          // etcd 3.3 wrote no options
        var state = AuthState.Load(true, 0, [stored], [new Role { Name = B("a") }]);
        Assert.Equal((true, 1UL), (state.IsEnabled, state.Revision));
        Assert.Equal(stored, state.Users["old"].ToRecord());
    }
}

/// <summary>Short constructors for auth states.</summary>
internal static class AuthStates
{
    public static AuthState AddUser(this AuthState state, string name) => AuthChanges.Apply(state, new AuthUserAddRequest { Name = name }).Value!;

    public static AuthState Grant(this AuthState state, string user, string role) =>
        AuthChanges.Apply(state, new AuthUserGrantRoleRequest { User = user, Role = role }).Value!;

    public static AuthState AddRole(this AuthState state, string name) => AuthChanges.Apply(state, new AuthRoleAddRequest { Name = name }).Value!;

    public static AuthState Permit(this AuthState state, string role, string key, string end = "", Permission.Types.Type type = Permission.Types.Type.Read) =>
        AuthChanges.Apply(
            state, new AuthRoleGrantPermissionRequest { Name = role, Perm = new Permission { Key = B(key), RangeEnd = B(end), PermType = type } }).Value!;

    /// <summary>Auth on, with an administrator "root" and a user "a" of a role "r", which has no permissions yet.</summary>
    public static AuthState Enabled() =>
        AuthChanges.Enable(AuthState.Empty.AddUser("root").Grant("root", "root").AddUser("a").AddRole("r").Grant("a", "r")).Value!;

    public static ByteString B(string text) => ByteString.CopyFromUtf8(text);
}
