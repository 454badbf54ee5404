using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;

namespace Kv.Client.Administration;

/// <summary>The administration methods. A method may be retried if executing it twice gives the same result rather than an error.</summary>
internal static class AdministrationRpcs
{
    public static readonly Rpc<AuthEnableRequest, AuthEnableResponse> AuthEnable = new("Auth", "AuthEnable", AuthEnableResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthDisableRequest, AuthDisableResponse> AuthDisable = new("Auth", "AuthDisable", AuthDisableResponse.Parser);
    public static readonly Rpc<AuthStatusRequest, AuthStatusResponse> AuthStatus = new("Auth", "AuthStatus", AuthStatusResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthUserAddRequest, AuthUserAddResponse> UserAdd = new("Auth", "UserAdd", AuthUserAddResponse.Parser);
    public static readonly Rpc<AuthUserGetRequest, AuthUserGetResponse> UserGet = new("Auth", "UserGet", AuthUserGetResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthUserListRequest, AuthUserListResponse> UserList = new("Auth", "UserList", AuthUserListResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthUserDeleteRequest, AuthUserDeleteResponse> UserDelete = new("Auth", "UserDelete", AuthUserDeleteResponse.Parser);
    public static readonly Rpc<AuthUserChangePasswordRequest, AuthUserChangePasswordResponse> UserChangePassword = new(
        "Auth", "UserChangePassword", AuthUserChangePasswordResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse> UserGrantRole = new(
        "Auth", "UserGrantRole", AuthUserGrantRoleResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse> UserRevokeRole = new(
        "Auth", "UserRevokeRole", AuthUserRevokeRoleResponse.Parser);
    public static readonly Rpc<AuthRoleAddRequest, AuthRoleAddResponse> RoleAdd = new("Auth", "RoleAdd", AuthRoleAddResponse.Parser);
    public static readonly Rpc<AuthRoleGetRequest, AuthRoleGetResponse> RoleGet = new("Auth", "RoleGet", AuthRoleGetResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthRoleListRequest, AuthRoleListResponse> RoleList = new("Auth", "RoleList", AuthRoleListResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthRoleDeleteRequest, AuthRoleDeleteResponse> RoleDelete = new("Auth", "RoleDelete", AuthRoleDeleteResponse.Parser);
    public static readonly Rpc<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse> RoleGrantPermission =
        new("Auth", "RoleGrantPermission", AuthRoleGrantPermissionResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse> RoleRevokePermission = new(
        "Auth", "RoleRevokePermission", AuthRoleRevokePermissionResponse.Parser);

    public static readonly Rpc<MemberListRequest, MemberListResponse> MemberList = new("Cluster", "MemberList", MemberListResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<MemberAddRequest, MemberAddResponse> MemberAdd = new("Cluster", "MemberAdd", MemberAddResponse.Parser);
    public static readonly Rpc<MemberRemoveRequest, MemberRemoveResponse> MemberRemove = new("Cluster", "MemberRemove", MemberRemoveResponse.Parser);
    public static readonly Rpc<MemberUpdateRequest, MemberUpdateResponse> MemberUpdate = new(
        "Cluster", "MemberUpdate", MemberUpdateResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<MemberPromoteRequest, MemberPromoteResponse> MemberPromote = new("Cluster", "MemberPromote", MemberPromoteResponse.Parser);
    public static readonly Rpc<MoveLeaderRequest, MoveLeaderResponse> MoveLeader = new("Maintenance", "MoveLeader", MoveLeaderResponse.Parser);

    public static readonly Rpc<StatusRequest, StatusResponse> Status = new("Maintenance", "Status", StatusResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<AlarmRequest, AlarmResponse> Alarm = new("Maintenance", "Alarm", AlarmResponse.Parser, IsRepeatable: true);
    public static readonly Rpc<HashKVRequest, HashKVResponse> Hash = new("Maintenance", "HashKV", HashKVResponse.Parser, IsRepeatable: true, IsSlow: true);
    public static readonly Rpc<DefragmentRequest, DefragmentResponse> Defragment = new("Maintenance", "Defragment", DefragmentResponse.Parser, IsSlow: true);
    public static readonly Rpc<CompactionRequest, CompactionResponse> Compact = Rpcs.Compact with { IsSlow = true };
    public static readonly Rpc<SnapshotRequest, SnapshotResponse> Snapshot = new("Maintenance", "Snapshot", SnapshotResponse.Parser);
}
