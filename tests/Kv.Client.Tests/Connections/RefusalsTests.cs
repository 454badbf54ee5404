using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;
using Xunit;

namespace Kv.Client.Tests.Connections;

public sealed class RefusalsTests
{
    [Theory]
    [InlineData("etcdserver: mvcc: required revision has been compacted", typeof(KvCompactedException), StatusCode.OutOfRange)]
    [InlineData("etcdserver: requested lease not found", typeof(KvLeaseNotFoundException), StatusCode.NotFound)]
    [InlineData("etcdserver: mvcc: database space exceeded", typeof(KvNoSpaceException), StatusCode.ResourceExhausted)]
    [InlineData("etcdserver: permission denied", typeof(KvAccessDeniedException), StatusCode.PermissionDenied)]
    [InlineData("etcdserver: something new", typeof(KvException), StatusCode.Unknown)]
    public void Each_refusal_has_its_type(string text, Type type, StatusCode status)
    {
        var refusal = Refusals.Create(text, cause: null, new RefusedCall(null));
        Assert.IsType(type, refusal);
        Assert.Equal((text, status), (refusal.ServerMessage, refusal.StatusCode));
    }

    [Fact]
    public void A_denial_names_the_user_and_the_request()
    {
        static string Of(IMessage request) => Refusals.Create("etcdserver: permission denied", null, new RefusedCall(request, "al\nice", "mine/")).Message;
        Assert.StartsWith(
            """etcdserver: permission denied. The user "al\u000aice" lacks permission to: read the keys with prefix "a/". """,
            Of(KvOperation.Get(KvRange.Prefix("a/")).Proto.RequestRange), StringComparison.Ordinal);
        Assert.Contains(
            "read and write all keys. ", Of(KvOperation.Delete(KvRange.All, returnPrevious: true).Proto.RequestDeleteRange), StringComparison.Ordinal);
        Assert.Contains(
            "write the keys from \"a\" to \"c\"", Of(KvOperation.Delete(KvRange.Between("a", "c")).Proto.RequestDeleteRange), StringComparison.Ordinal);
        Assert.Contains("needs the role root", Of(new AuthEnableRequest()), StringComparison.Ordinal);
        var many = new TxnRequest
        {
            Compare = { KvCondition.Missing("k0").Proto },
            Success = { Enumerable.Range(0, 9).Select(static i => KvOperation.Put($"k{i}", "").Proto) },
        };
        Assert.Contains(
            "read and write \"k0\", write \"k1\", write \"k2\", write \"k3\", write \"k4\", write \"k5\" and 3 more. ", Of(many), StringComparison.Ordinal);
    }

    [Fact]
    public void A_size_error_names_the_limit_and_its_flag()
    {
        var request = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[2_000_000]) };
        string Of(string text) => Refusals.Create(text, null, new RefusedCall(request)).Message;
        Assert.Contains(
            "The request has 2000007 bytes; the server accepts 1572864 bytes (1.5 MiB), unless its --max-request-bytes says otherwise.",
            Of("etcdserver: request is too large"), StringComparison.Ordinal);
        Assert.Contains("the server accepts 1000 bytes. ", Of("grpc: received message larger than max (2000007 vs. 525288)"), StringComparison.Ordinal);
        var full = new TxnRequest { Success = { Enumerable.Repeat(KvOperation.Get("k").Proto, 130) } };
        Assert.Contains(
            "0 conditions and 130 operations; the server accepts 128 of each, unless its --max-txn-ops",
            Refusals.Create("etcdserver: too many operations in txn request", null, new RefusedCall(full)).Message, StringComparison.Ordinal);
    }
}
