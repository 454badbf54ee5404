using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Xunit;

namespace Kv.Actors.Tests.Apply;

/// <summary>The texts are etcd 3.5's, from its line "apply request took too long".</summary>
public class RequestTextTests
{
    [Fact]
    public void A_request_is_described_as_in_etcd()
    {
        Assert.Equal(
            """header:<ID:7 > put:<key:"k1" value_size:2 >""",
            Describe(new InternalRaftRequest { Put = new PutRequest { Key = Text("k1"), Value = Text("v1") } }));
        Assert.Equal("header:<ID:7 > compaction:<revision:30 > ", Describe(new InternalRaftRequest { Compaction = new CompactionRequest { Revision = 30 } }));
        Assert.Equal(
            "header:<ID:7 > alarm:<action:ACTIVATE memberID:5 alarm:NOSPACE > ",
            Describe(
                new InternalRaftRequest
                {
                    Alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, MemberID = 5, Alarm = AlarmType.Nospace },
                }));
        Assert.Equal(
            """header:<ID:7 > delete_range:<key:"k1" range_end:"k2" prev_kv:true > """,
            Describe(new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = Text("k1"), RangeEnd = Text("k2"), PrevKv = true } }));
        var inner = new TxnRequest { Success = { new RequestOp { RequestPut = new PutRequest { Key = Text("e"), Value = Text("b") } } } };
        var txn = new TxnRequest
        {
            Compare =
            {
                new Compare { Key = Text("k1"), Version = 0 },
                new Compare
                {
                    Result = Compare.Types.CompareResult.NotEqual,
                    Target = Compare.Types.CompareTarget.Create,
                    Key = Text("k1"),
                    RangeEnd = Text("k2"),
                    CreateRevision = 3,
                },
                new Compare { Target = Compare.Types.CompareTarget.Value, Key = Text("k1"), RangeEnd = Text("k2"), Value = Text("x") },
            },
            Success =
            {
                new RequestOp { RequestPut = new PutRequest { Key = Text("a"), Value = Text("b") } },
                new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = Text("x"), RangeEnd = Text("z") } },
                new RequestOp { RequestPut = new PutRequest { Key = Text("c"), Value = Text("b"), PrevKv = true } },
            },
            Failure =
            {
                new RequestOp { RequestRange = new RangeRequest { Key = Text("k1"), RangeEnd = Text("k2"), Limit = 3 } },
                new RequestOp { RequestTxn = inner },
            },
        };
        Assert.Equal(
            """header:<ID:7 > txn:<compare:<key:"k1" version:0  result:NOT_EQUAL target:CREATE key:"k1" create_revision:3 """
            + """range_end:"k2"  target:VALUE key:"k1" value_size:1 range_end:"k2" > """
            + """success:<request_put:<key:"a" value_size:1 > request_delete_range:<key:"x" range_end:"z" >  """
            + """request_put:<key:"c" value_size:1 prev_kv:true >> """
            + """failure:<request_range:<key:"k1" range_end:"k2" limit:3 >  """
            + """request_txn:<compare:<> success:<request_put:<key:"e" value_size:1 >> failure:<>>>>""",
            Describe(new InternalRaftRequest { Txn = txn }));
    }

    [Fact]
    public void The_text_has_no_values_or_passwords_and_a_bounded_length()
    {
        Assert.Equal(
            "header:<ID:7 > auth_user_add:<>",
            Describe(new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "peter", Password = "secret" } }));
        var many = new TxnRequest();
        many.Success.AddRange(
            Enumerable.Range(0, 10_000).Select(static i => new RequestOp { RequestPut = new PutRequest { Key = Text($"key {i}"), Value = Text("secret") } }));
        var text = Describe(new InternalRaftRequest { Txn = many });
        Assert.InRange(text.Length, RequestText.MaxLength, RequestText.MaxLength + 1);
        Assert.DoesNotContain("secret", text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_binary_key_is_escaped() =>
        Assert.Equal("""key:"a\"\x00\xffü" range_end:"\x00" limit:1 """, RequestText.Describe(new RangeRequest
        {
            Key = ByteString.CopyFrom([(byte)'a', (byte)'"', 0, 0xff, 0xc3, 0xbc]),
            RangeEnd = ByteString.CopyFrom(0),
            Limit = 1,
        }));

    private static string Describe(InternalRaftRequest request)
    {
        request.Header = new RequestHeader { Id = 7 };
        return RequestText.Describe(request);
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);
}
