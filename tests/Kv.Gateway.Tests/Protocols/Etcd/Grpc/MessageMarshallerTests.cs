using System.Buffers;
using System.IO.Pipelines;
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
    [InlineData(10)]
    [InlineData(5000)]
    [InlineData(1_500_000)]
    public async Task The_check_sees_exactly_the_bytes_of_a_request_that_arrives_in_parts(int valueBytes)
    {
        var value = new byte[valueBytes];
        new Random(valueBytes).NextBytes(value);
        var request = new PutRequest { Value = ByteString.CopyFrom(value) };
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0, minimumSegmentSize: 4096));
        await pipe.Writer.WriteAsync(request.ToByteArray(), TestContext.Current.CancellationToken);
        var parts = (await pipe.Reader.ReadAsync(TestContext.Current.CancellationToken)).Buffer;
        byte[] seen = [];

        var read = MessageDecoder.Read(MessageMarshaller.Of(PutRequest.Parser, bytes => seen = bytes.ToArray()), parts, isStream: false);

        Assert.Equal(valueBytes < 4096, parts.IsSingleSegment);
        Assert.Equal(request.ToByteArray(), seen);
        Assert.Equal(request, read);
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
