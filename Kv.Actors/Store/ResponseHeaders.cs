using Kv.Actors.Apply;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Replication;

/// <summary>Finds the header in any response of an applied request.</summary>
internal static class ResponseHeaders
{
    /// <summary>Returns the header; null when the response has none.</summary>
    public static ResponseHeader? Find(object response) => response switch
    {
        PutResponse put => put.Header,
        TxnResponse txn => txn.Header,
        TxnResponseEncoder txn => txn.Outline.Header,
        DeleteRangeResponseEncoder delete => delete.Header,
        LeaseGrantResponse grant => grant.Header,
        LeaseRevokeResponse revoke => revoke.Header,
        CompactionResponse compaction => compaction.Header,
        AlarmResponse alarm => alarm.Header,
        LeaseCheckpointResponse checkpoint => checkpoint.Header,
        AuthenticateResponse authenticate => authenticate.Header,
        AuthEnableResponse enable => enable.Header,
        AuthDisableResponse disable => disable.Header,
        AuthUserAddResponse add => add.Header,
        AuthUserDeleteResponse delete => delete.Header,
        AuthUserChangePasswordResponse change => change.Header,
        AuthUserGrantRoleResponse grant => grant.Header,
        AuthUserRevokeRoleResponse revoke => revoke.Header,
        AuthRoleAddResponse add => add.Header,
        AuthRoleDeleteResponse delete => delete.Header,
        AuthRoleGrantPermissionResponse grant => grant.Header,
        AuthRoleRevokePermissionResponse revoke => revoke.Header,
        _ => null,
    };
}
