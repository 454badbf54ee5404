using Google.Protobuf.Reflection;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Xunit;
using static Kv.Actors.Tests.Auth.AuthStates;

namespace Kv.Actors.Tests.Auth;

/// <summary>
/// Tests permissions. User "a" may read keys with prefix r, write those with w, and do both for b. The user may write all keys of lease 1, but not
/// all of lease 2.
/// </summary>
public sealed class RequestAccessTests
{
    private static readonly AuthState _state = Enabled()
        .Permit("r", "r", "s").Permit("r", "w", "x", Permission.Types.Type.Write).Permit("r", "b", "c", Permission.Types.Type.Readwrite);

    private static bool Keys(LeaseId lease, KeyAccess access) =>
        lease.Value switch { 1 => access.CanWrite("w1"u8), 2 => access.CanWrite("other"u8), _ => true };

    private static KvError Check(InternalRaftRequest request, string user = "a", ulong? revision = null)
    {
        request.Header = new RequestHeader { User = user, AuthRevision = revision ?? _state.Revision };
        return RequestAccess.Check(_state, request, Keys);
    }

    private static RequestOp Put(string key, bool prevKv = false, long lease = 0) =>
        new() { RequestPut = new PutRequest { Key = B(key), PrevKv = prevKv, Lease = lease } };

    private static RequestOp Get(string key, string end = "") => new() { RequestRange = new RangeRequest { Key = B(key), RangeEnd = B(end) } };

    private static RequestOp Delete(string key, string end = "", bool prevKv = false) =>
        new() { RequestDeleteRange = new DeleteRangeRequest { Key = B(key), RangeEnd = B(end), PrevKv = prevKv } };

    public static TheoryData<string, RequestOp, bool> Operations => new()
    {
        { "put", Put("w1"), true },
        { "put where only reading is allowed", Put("r1"), false },
        { "put that shows the value before, where both are allowed", Put("b1", prevKv: true), true },
        { "put that shows the value before, where only writing is allowed (GHSA-xg4h-6gfc-h4m8)", Put("w1", prevKv: true), false },
        { "put on a lease of its own", Put("w1", lease: 1), true },
        { "put on a lease with a key of others (GHSA-xg4h-6gfc-h4m8)", Put("w1", lease: 2), false },
        { "get", Get("r1"), true },
        { "get where only writing is allowed", Get("w1"), false },
        { "get of a range", Get("r", "s"), true },
        { "get of a range with one key more", Get("r", "s\0"), false },
        { "get of everything", Get("\0", "\0"), false },
        { "delete of a range", Delete("w", "x"), true },
        { "delete of a range that reaches further", Delete("w", "y"), false },
        { "delete that shows what was there, where only writing is allowed", Delete("w1", prevKv: true), false },
        { "delete that shows what was there, where both are allowed", Delete("b", "c", prevKv: true), true },
    };

    /// <summary>An operation needs the same permissions alone, in either branch of a transaction, and in nested transactions (CVE-2026-33343).</summary>
    [Theory]
    [MemberData(nameof(Operations))]
    public void An_operation_needs_the_same_permissions_in_any_position(string name, RequestOp operation, bool allowed)
    {
        Assert.NotEmpty(name);
        var expected = allowed ? KvError.None : KvError.PermissionDenied;
        var alone = operation.RequestCase switch
        {
            RequestOp.RequestOneofCase.RequestPut => new InternalRaftRequest { Put = operation.RequestPut },
            RequestOp.RequestOneofCase.RequestDeleteRange => new InternalRaftRequest { DeleteRange = operation.RequestDeleteRange },
            _ => null,
        };
        Assert.Equal(expected, alone is null ? expected : Check(alone));
        var inBranch = new TxnRequest { Success = { Put("w1"), operation } };
        var inOther = new TxnRequest { Failure = { operation } };
        var deep = new TxnRequest { Success = { new RequestOp { RequestTxn = new TxnRequest { Failure = { new RequestOp { RequestTxn = inOther } } } } } };
        Assert.All([inBranch, inOther, deep], txn => Assert.Equal(expected, Check(new InternalRaftRequest { Txn = txn })));
        Assert.Equal(KvError.None, Check(new InternalRaftRequest { Txn = deep }, "root"));
    }

    [Fact]
    public void A_compare_needs_to_read_its_keys_at_every_depth()
    {
        var secret = new TxnRequest { Compare = { new Compare { Key = B("secret") } } };
        Assert.Equal(KvError.PermissionDenied, Check(new InternalRaftRequest { Txn = secret }));
        Assert.Equal(KvError.PermissionDenied, Check(new InternalRaftRequest { Txn = new TxnRequest { Success = { new RequestOp { RequestTxn = secret } } } }));
        Assert.Equal(
            KvError.PermissionDenied,
            Check(new InternalRaftRequest { Txn = new TxnRequest { Compare = { new Compare { Key = B("r"), RangeEnd = B("t") } } } }));
        Assert.Equal(KvError.None, Check(new InternalRaftRequest { Txn = new TxnRequest { Compare = { new Compare { Key = B("r"), RangeEnd = B("s") } } } }));
    }

    /// <summary>CVE-2026-33413: some of these once needed no permission.</summary>
    [Fact]
    public void Administrative_requests_are_refused_to_other_users_and_anonymous_callers()
    {
        InternalRaftRequest[] requests =
        [
            new() { Compaction = new CompactionRequest { Revision = 1 } },
            new() { Alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate } },
            new() { Alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate } },
            new() { LeaseCheckpoint = new LeaseCheckpointRequest() },
            new() { ClusterVersionSet = new ClusterVersionSet() },
            new() { MemberAttributes = new MemberAttributes() },
            new() { AuthEnable = new AuthEnableRequest() },
            new() { AuthDisable = new AuthDisableRequest() },
            new() { AuthUserAdd = new AuthUserAddRequest() },
            new() { AuthUserDelete = new AuthUserDeleteRequest() },
            new() { AuthUserChangePassword = new AuthUserChangePasswordRequest() },
            new() { AuthUserGrantRole = new AuthUserGrantRoleRequest() },
            new() { AuthUserRevokeRole = new AuthUserRevokeRoleRequest() },
            new() { AuthRoleAdd = new AuthRoleAddRequest() },
            new() { AuthRoleDelete = new AuthRoleDeleteRequest() },
            new() { AuthRoleGrantPermission = new AuthRoleGrantPermissionRequest() },
            new() { AuthRoleRevokePermission = new AuthRoleRevokePermissionRequest() },
        ];
        Assert.All(requests, static request =>
        {
            Assert.Equal(KvError.PermissionDenied, Check(request));
            Assert.Equal(KvError.UserEmpty, Check(request, ""));
            Assert.Equal(KvError.PermissionDenied, Check(request, "ghost"));
            Assert.Equal(KvError.None, Check(request, "root", revision: 1));       // as in etcd, an administrator's old token is enough
        });
    }

    [Fact]
    public void Every_request_but_a_login_needs_a_user()
    {
        var bodies = InternalRaftRequest.Descriptor.Oneofs[0].Fields;
        Assert.All(bodies, static field =>
        {
            var request = new InternalRaftRequest();
            object emptyBody = field.FieldType == FieldType.String ? "" : field.MessageType.Parser.ParseFrom([]);
            field.Accessor.SetValue(request, emptyBody);
            Assert.Equal(field.Name == "authenticate" ? KvError.None : KvError.UserEmpty, Check(request, ""));
        });
    }

    [Fact]
    public void Revoking_a_lease_needs_write_permission_for_its_keys()
    {
        Assert.Equal(KvError.None, Check(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 1 } }));
        Assert.Equal(KvError.PermissionDenied, Check(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 2 } }));
        Assert.Equal(KvError.None, Check(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 2 } }, "root"));
        Assert.Equal(KvError.None, Check(new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest() }));
    }

    [Fact]
    public void A_request_from_before_a_change_of_permissions_is_refused()
    {
        Assert.Equal(KvError.AuthOldRevision, Check(new InternalRaftRequest { Put = new PutRequest { Key = B("w1") } }, revision: _state.Revision - 1));
        Assert.Equal(KvError.AuthOldRevision, Check(new InternalRaftRequest { Put = new PutRequest { Key = B("w1") } }, "root", _state.Revision - 1));
        Assert.Equal(KvError.None, Check(new InternalRaftRequest { Put = new PutRequest { Key = B("w1") } }, revision: _state.Revision + 1));
    }

    [Fact]
    public void Internal_requests_always_pass_and_all_requests_pass_while_auth_is_off()
    {
        var revoke = new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 2 }, Header = new RequestHeader { Internal = true } };
        Assert.Equal(KvError.None, RequestAccess.Check(_state, revoke, Keys));
        revoke.Header = null;
        Assert.Equal(KvError.UserEmpty, RequestAccess.Check(_state, revoke, Keys));
        Assert.Equal(KvError.None, RequestAccess.Check(AuthChanges.Disable(_state).Value!, revoke, Keys));
    }

    /// <summary>The permissions of all roles add up, and checking them has no side effect.</summary>
    [Theory]
    [InlineData(7)]
    [InlineData(8)]
    public void Merged_permissions_allow_what_some_permission_of_some_role_allows(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 300; round++)
        {
            var state = Enabled().AddRole("s").Grant("a", "s");
            var permissions = new List<Permission>();
            for (var i = random.Next(6); i > 0; i--)
            {
                var key = (char)random.Next('a', 'j');
                var end = random.Next(3) switch { 0 => "", 1 => "\0", _ => $"{(char)random.Next(key + 1, 'k')}" };
                var type = (Permission.Types.Type)random.Next(3);
                var role = random.Next(2) == 0 ? "r" : "s";
                state = state.Permit(role, $"{key}", end, type);
                permissions.RemoveAll(one => one.Key == B($"{role}{key}") && one.RangeEnd == B(end));
                permissions.Add(new Permission { Key = B($"{role}{key}"), RangeEnd = B(end), PermType = type });
            }

            Assert.Equal(KvError.None, state.FindAccess(new AuthCaller("a", state.Revision), out var access));
            for (var key = 'a'; key <= 'k'; key++)
            {
                var about = permissions.Where(one => KeyPermissionsContain(one, (byte)key)).Select(static one => one.PermType).ToList();
                Assert.True(
                    (access.CanRead([(byte)key]), access.CanWrite([(byte)key]))
                    == (about.Any(static type => type != Permission.Types.Type.Write), about.Any(static type => type != Permission.Types.Type.Read)),
                    $"seed {seed}, round {round}, key {key}: {string.Join(' ', permissions)}");
            }
        }

        static bool KeyPermissionsContain(Permission one, byte key) => new KeyRange(one.Key.ToByteArray()[1..], one.RangeEnd.ToByteArray()).Contains([key]);
    }
}
