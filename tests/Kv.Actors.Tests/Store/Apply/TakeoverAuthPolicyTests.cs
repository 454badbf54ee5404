using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.State;
using Kv.Actors.Tests.State;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Apply;

/// <summary>Tests that no user keeps a permission here that was revoked in the source etcd.</summary>
public sealed class TakeoverAuthPolicyTests
{
    [Fact]
    public void Users_are_copied_when_the_reported_auth_revision_changes()
    {
        var ours = Copied(withPermissions: true);
        Assert.Equal((false, false), (TakeoverAuthPolicy.IsCopyDue(ours, 9, isLast: false), TakeoverAuthPolicy.IsCopyDue(ours, 9, isLast: true)));
        Assert.True(TakeoverAuthPolicy.IsCopyDue(ours, 10, isLast: false));
    }

    [Fact]
    public void Without_a_reported_auth_revision_only_administrators_read_until_the_last_copy()
    {
        var ours = Copied(withPermissions: false);
        Assert.False(ReadsAsAlice(ours));
        Assert.Equal(KvError.None, ours.CheckAdmin(new AuthCaller("root", ours.Revision)));
        Assert.Equal((false, true), (TakeoverAuthPolicy.IsCopyDue(ours, null, isLast: false), TakeoverAuthPolicy.IsCopyDue(ours, null, isLast: true)));

        var last = Copied(withPermissions: true);
        Assert.True(ReadsAsAlice(last));
        Assert.True(TakeoverAuthPolicy.IsCopyDue(last, null, isLast: false)); // the cutover was abandoned: they are removed again
    }

    /// <summary>The source was updated during the takeover. Its revision is unchanged, so the permissions would be lost.</summary>
    [Fact]
    public void Omitted_permissions_always_come_with_the_last_copy() =>
        Assert.True(TakeoverAuthPolicy.IsCopyDue(Copied(withPermissions: false), 9, isLast: true));

    [Fact]
    public void Without_auth_roles_keep_their_permissions() =>
        Assert.False(TakeoverAuthPolicy.IsCopyDue(Copied(withPermissions: false, isEnabled: false), null, isLast: false));

    private static bool ReadsAsAlice(AuthState state) => state.FindAccess("alice", out var access) == KvError.None && access.CanRead("app/a"u8);

    /// <summary>The local remainder of the source etcd's users.</summary>
    private static AuthState Copied(bool withPermissions, bool isEnabled = true)
    {
        var theirs = AuthState.Load(
            isEnabled,
            9,
            [new User { Name = Text("root"), Roles = { "root" } }, new User { Name = Text("alice"), Roles = { "app" } }],
            [new Role
            {
                Name = Text("app"),
                KeyPermission = { new Permission { Key = Text("app/"), RangeEnd = Text("app0"), PermType = Permission.Types.Type.Read } },
            }]);
        var (root, snapshot) = (new StateMachine(new NodeId(1), quotaBytes: 0).Publish(1, 1) with { Auth = theirs }, new MemoryBuckets());
        EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), snapshot);
        var users = TakeoverSteps.Users(snapshot, withPermissions).Users;
        return AuthState.Load(users.Enabled, users.Revision, users.Users, users.Roles);
    }
}
