using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Services;

/// <summary>Tests that a forbidden write costs the cluster nothing: no log entry and no alarm.</summary>
public sealed class RefusedWritesTests
{
    [Fact]
    public async Task A_write_that_its_caller_may_not_make_enters_no_log_and_raises_no_alarm()
    {
        await using var node = new AuthHost("kv.auth.bcrypt-cost = 4", "--quota-backend-bytes=1048576");
        await node.InitializeAsync();
        var (root, user) = (await node.RootAsync(), await node.AddUserAsync("user", "u/"));
        var reader = await node.AddUserAsync("reader", "", Permission.Types.Type.Read);
        var large = new PutRequest { Key = B("k"), Value = ByteString.CopyFrom(new byte[1_100_000]) };           // over the quota
        var before = (await node.Maintenance.StatusAsync(new StatusRequest(), root)).RaftIndex;

        foreach (var (caller, code, text) in new[]
        {
            ([], StatusCode.InvalidArgument, AuthHost.NoUser), (new Metadata { { "token", "x.1" } }, StatusCode.Unauthenticated, AuthHost.Invalid),
            (user, StatusCode.PermissionDenied, AuthHost.Denied), (reader, StatusCode.PermissionDenied, AuthHost.Denied),
        })
        {
            await FailsAsync(code, text, node.Kv.PutAsync(large, caller));
            await FailsAsync(code, text, node.Kv.PutAsync(new PutRequest { Key = B("k") }, caller));
            await FailsAsync(code, text, node.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = B("k") }, caller));
            await FailsAsync(code, text, node.Kv.TxnAsync(new TxnRequest { Success = { new RequestOp { RequestPut = large } } }, caller));
            await FailsAsync(code, text, node.Kv.CompactAsync(new CompactionRequest { Revision = 1 }, caller));
            await FailsAsync(code, text, node.Auth.UserDeleteAsync(new AuthUserDeleteRequest { Name = "reader" }, caller));
            await FailsAsync(code, text, node.Auth.AuthDisableAsync(new AuthDisableRequest(), caller));
        }

        await FailsAsync(StatusCode.InvalidArgument, AuthHost.NoUser, node.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 10 }));
        await FailsAsync(StatusCode.InvalidArgument, AuthHost.NoUser, node.Maintenance.AlarmAsync(new AlarmRequest()));
        Assert.Equal(before, (await node.Maintenance.StatusAsync(new StatusRequest(), root)).RaftIndex);
        Assert.Empty((await node.Maintenance.AlarmAsync(new AlarmRequest(), root)).Alarms);
        await node.Kv.PutAsync(new PutRequest { Key = B("u/1") }, user);
    }
}
