using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Xunit;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Grpc;

public sealed class RequestDurationTests(NodeHost node) : IClassFixture<NodeHost>
{
    private const string Name = "etcd_server_request_duration_seconds_count";

    [Fact]
    public async Task Requests_are_timed_by_etcd_s_types_and_by_success()
    {
        var (put, range) = (new PutRequest { Key = NodeHost.B("k") }, new RangeRequest { Key = NodeHost.B("k") });
        await node.Kv.PutAsync(put);
        await node.Kv.RangeAsync(range);
        await node.Kv.TxnAsync(new TxnRequest { Success = { new RequestOp { RequestPut = put } } });
        await node.Kv.TxnAsync(new TxnRequest { Success = { new RequestOp { RequestRange = range } } });
        await new Api.Auth.AuthClient(node.Channel).UserListAsync(new AuthUserListRequest());
        await Assert.ThrowsAsync<RpcException>(() => node.Kv.CompactAsync(new CompactionRequest { Revision = 1000 }).ResponseAsync);

        // A call is counted after its response is sent, which may be after the client has received it.
        var counts = await Eventually.ReturnsAsync(CountsAsync, static found => found.Length >= 6);
        Assert.Equal(
            [
                Count("AuthUserList", "true"), Count("Compaction", "false"), Count("Put", "true"),
                Count("Range", "true"), Count("ReadonlyTxn", "true"), Count("Txn", "true"),
            ],
            counts);
    }

    private static string Count(string type, string success) => $"{Name}{{success=\"{success}\",type=\"{type}\"}} 1";

    private async Task<string[]> CountsAsync() =>
        [.. (await node.GetAsync("/metrics")).Body.Split('\n').Where(static line => line.StartsWith(Name, StringComparison.Ordinal))];
}
