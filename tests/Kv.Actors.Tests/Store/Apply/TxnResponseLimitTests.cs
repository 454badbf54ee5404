using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Xunit;

namespace Kv.Actors.Tests.Apply;

/// <summary>Compares the size that is predicted for a transaction's response with the real one, in a store of ten values of 10 kB.</summary>
public sealed class TxnResponseLimitTests
{
    private const string All = """ "key": "AA==", "range_end": "AA==" """;

    private readonly KvApplier _applier = new(new MvccStore(), new LeaseTable());

    public TxnResponseLimitTests()
    {
        for (byte key = 1; key <= 10; key++)
        {
            _applier.Apply(Put(key));
        }
    }

    [Theory]
    [InlineData($$"""{"request_range": { {{All}} } }""", 3)]
    [InlineData($$"""{"request_range": { {{All}}, "keys_only": true } }""", 3)]
    [InlineData($$"""{"request_range": { {{All}}, "limit": 2 } }""", 3)]
    [InlineData($$"""{"request_range": { {{All}}, "limit": 2, "sort_order": "DESCEND", "sort_target": "VALUE" } }""", 3)]
    [InlineData($$"""{"request_range": { {{All}}, "revision": 4 } }""", 3)]
    [InlineData($$"""{"request_delete_range": { {{All}}, "prev_kv": true } }""", 1)]
    [InlineData("""{"request_txn": {"success": [{"request_range": {"key": "AQ=="}}]}}""", 5)]
    [InlineData("""{"request_txn": {"compare": [{"key": "AQ=="}], "failure": [{"request_range": {"key": "AQ=="}}]}}""", 5)]
    public void The_prediction_is_a_close_upper_bound(string operation, int times) =>
        AssertPredicted(new TxnRequest { Success = { Enumerable.Repeat(RequestOp.Parser.ParseJson(operation), times) } });

    [Fact]
    public void Reads_of_the_transaction_s_own_puts_count()
    {
        var get = new RequestOp { RequestRange = new RangeRequest { Key = Put(20).Key } };
        AssertPredicted(new TxnRequest { Success = { get, new RequestOp { RequestPut = Put(20) }, get, get, get, get } });
    }

    private static PutRequest Put(byte key) => new() { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(new byte[10_000]) };

    private void AssertPredicted(TxnRequest txn)
    {
        var before = _applier.Store.Publish();
        var bytes = _applier.Apply(txn).Value!.CalculateSize();
        Assert.True(TxnResponseLimit.IsTooMuch(before, txn, bytes - 1));
        Assert.False(TxnResponseLimit.IsTooMuch(before, txn, bytes + 1000));
    }
}
