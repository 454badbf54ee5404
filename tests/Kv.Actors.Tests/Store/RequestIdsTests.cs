using FsCheck.Fluent;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Tests.Apply;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public class RequestIdsTests
{
    [Fact]
    public void The_id_found_is_the_one_protobuf_decodes() => Prop.ForAll(
        ArbMap.Default.ArbFor<ulong>(), ArbMap.Default.ArbFor<byte[]>(), ArbMap.Default.ArbFor<bool>(), (id, value, withUser) =>
        {
            var request = new InternalRaftRequest
            {
                Header = new RequestHeader { Id = id, User = withUser ? "root" : "", AuthRevision = withUser ? id ^ 0xff : 0 },
                Put = new PutRequest { Key = ByteString.CopyFrom(value ?? []), Value = ByteString.CopyFrom(value ?? []), Lease = (long)(id / 2) },
            };
            return RequestIds.Read(request.ToByteArray()).Value == InternalRaftRequest.Parser.ParseFrom(request.ToByteArray()).Header.Id;
        }).CheckSeeded();

    [Fact]
    public void A_header_in_front_is_found_as_well()
    {
        var header = new InternalRaftRequest { Header = new RequestHeader { Id = 77 } }.ToByteArray();
        var body = TestRequests.Put("key", "value").ToByteArray();
        Assert.Equal(new RequestId(77), RequestIds.Read((byte[])[.. header, .. body]));
        Assert.Equal(new RequestId(77), RequestIds.Read((byte[])[.. body, .. header]));
    }

    [Fact]
    public void Fields_of_every_wire_type_are_skipped()
    {
        var header = new InternalRaftRequest { Header = new RequestHeader { Id = 5 } }.ToByteArray();
        // Fields 100..102 shapes: fixed64, fixed32, varint.
        byte[] unknown = [0xa1, 0x06, 1, 2, 3, 4, 5, 6, 7, 8, 0xad, 0x06, 1, 2, 3, 4, 0xb0, 0x06, 0x96, 0x01];
        unknown[0] = 0xf9; unknown[10] = 0xfd; unknown[16] = 0xf8;                                              // field 111
        Assert.Equal(new RequestId(5), RequestIds.Read((byte[])[.. unknown, .. header]));
    }

    [Fact]
    public void A_request_without_header_has_no_id()
    {
        Assert.Equal(default, RequestIds.Read(TestRequests.Put("a", "b").ToByteArray()));
        Assert.Equal(default, RequestIds.Read(default));
    }

    [Fact]
    public void A_wire_type_that_does_not_exist_is_reported() =>
        Assert.Throws<RaftWireException>(() => RequestIds.Read(new byte[] { 0x0b }));
}
