using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Protos.Etcdserverpb;
using Xunit;

namespace Kv.Actors.Tests.Apply;

public sealed class RequestComplexityTests
{
    private const int Limit = 10;

    [Fact]
    public void Parts_are_counted_in_all_lists_and_at_every_depth()
    {
        var txn = new TxnRequest();
        for (var parts = 0; parts <= Limit + 5; parts++)
        {
            Assert.Equal(parts > Limit, RequestComplexity.IsTxnExcessive(txn.ToByteArray(), Limit));
            txn = (parts % 4) switch                           // each adds one
            {
                0 => new TxnRequest(txn) { Compare = { new Compare { Key = ByteString.CopyFromUtf8("k") } } },
                1 => new TxnRequest(txn) { Failure = { new RequestOp { RequestPut = new PutRequest { Value = ByteString.CopyFrom(new byte[300]) } } } },
                2 => new TxnRequest { Success = { new RequestOp { RequestTxn = txn } } },
                _ => new TxnRequest(txn) { Success = { new RequestOp() } },
            };
        }
    }

    [Theory]
    [InlineData("0800", false)]                                // a field of another type is skipped, as by the parser
    [InlineData("12040a000a00", true)]                         // an operation with two ranges
    [InlineData("120422002200", true)]
    [InlineData("12040a002a00", false)]                        // a range and an unknown field
    public void An_operation_has_one_request(string txn, bool isExcessive) =>
        Assert.Equal(isExcessive, RequestComplexity.IsTxnExcessive(Convert.FromHexString(txn), Limit));

    [Theory]
    [InlineData("", false)]
    [InlineData("0a022801", false)]
    [InlineData("0a0228010a00", true)]
    [InlineData("0a001200", true)]
    [InlineData("0a003a00", false)]
    public void A_message_of_a_watch_stream_has_one_request(string watch, bool isExcessive) =>
        Assert.Equal(isExcessive, RequestComplexity.IsWatchExcessive(Convert.FromHexString(watch)));

    [Fact]
    public void Transactions_too_deep_for_protobuf_are_refused_without_descending_into_them()
    {
        var txn = Array.Empty<byte>();
        for (var i = 0; i < 5000; i++)
        {
            txn = Nested(2, Nested(4, txn));
        }

        Assert.Throws<InvalidDataException>(() => RequestComplexity.IsTxnExcessive(txn, int.MaxValue / 2));
    }

    [Theory]
    [InlineData("0aff")]
    [InlineData("12020a")]
    [InlineData("ffffffff")]
    [InlineData("0b0c")]                                       // a group; these messages have none
    public void Malformed_bytes_are_reported_as_no_message(string hex)
    {
        var bytes = Convert.FromHexString(hex);
        Assert.Throws<InvalidDataException>(() => RequestComplexity.IsTxnExcessive(bytes, Limit));
        if (hex != "12020a")
        {
            Assert.Throws<InvalidDataException>(() => RequestComplexity.IsWatchExcessive(bytes));
        }
    }

    [Theory]
    [InlineData(128, 10_000)]
    [InlineData(50_000, 200_000)]
    [InlineData(int.MaxValue, int.MaxValue / 2)]
    public void The_limit_grows_with_the_operation_limit(int maxOps, int expected) => Assert.Equal(expected, RequestComplexity.MaxTxnParts(maxOps));

    private static byte[] Nested(int field, byte[] message)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            output.WriteTag(field, WireFormat.WireType.LengthDelimited);
            output.WriteBytes(UnsafeByteOperations.UnsafeWrap(message));
        }

        return bytes.ToArray();
    }
}
