using System.Buffers;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2.Calls;
using Xunit;

namespace Kv.Gateway.Tests.Grpc;

public sealed class MessageMarshallerTests
{
    [Fact]
    public void Unknown_fields_are_dropped()
    {
        byte[] bytes = [.. new RangeRequest { Limit = 7 }.ToByteArray(), 0xf8, 0x07, 0x01];
        Assert.Equal(bytes.Length, RangeRequest.Parser.ParseFrom(bytes).CalculateSize());
        var generated = Marshallers.Create(static message => message.ToByteArray(), RangeRequest.Parser.ParseFrom);
        foreach (var marshaller in (Marshaller<RangeRequest>[])
        [
            MessageMarshaller.Of(RangeRequest.Parser), MessageMarshaller.WithoutUnknownFields(generated, RangeRequest.Parser),
        ])
        {
            var read = MessageDecoder.Read(marshaller, new ReadOnlySequence<byte>(bytes), isStream: false);
            Assert.Equal(new RangeRequest { Limit = 7 }, read);
        }
    }

    [Theory]
    [InlineData("0f", true)]                                   // field 1 of wire type 7
    [InlineData("12040a020e0a", true)]                         // the same two messages deep, of wire type 6
    [InlineData("fb07fc07", false)]                            // an unknown group
    [InlineData("120012001200", false)]
    public void A_wire_type_that_does_not_exist_is_refused(string txn, bool isRefused)
    {
        var refused = Record.Exception(() => MessageDecoder.Read(
            MessageMarshaller.Of(TxnRequest.Parser), new ReadOnlySequence<byte>(Convert.FromHexString(txn)), isStream: false));
        Assert.Equal(isRefused ? StatusCode.Internal : null, (refused as RpcException)?.StatusCode);
        Assert.Equal(isRefused, refused is not null);
    }
}
