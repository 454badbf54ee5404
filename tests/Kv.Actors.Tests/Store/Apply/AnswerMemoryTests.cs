using System.Buffers;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Apply;

/// <summary>
/// A store's files may hold more values than fit into memory. A write that returns such values must not read them on every member, or again at every
/// start.
/// </summary>
public sealed class AnswerMemoryTests
{
    private static readonly ByteString _from = ByteString.CopyFromUtf8("a"), _to = ByteString.CopyFromUtf8("z");
    private readonly StateMachine _machine = new(new NodeId(1), quotaBytes: 0);
    private readonly CountingFile _file = new();

    public AnswerMemoryTests()
    {
        foreach (var key in new[] { "a", "b", "c" })
        {
            _machine.Apply(new InternalRaftRequest { Put = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("value") } });
        }

        foreach (var kv in _machine.Publish(3, 1).Kv.Range(new(KeyRange.All)).Value!.Kvs)
        {
            kv.MoveValue(_file.PlaceOf(0, kv.ValueLength, 0));
        }
    }

    private static DeleteRangeRequest Delete => new() { Key = _from, RangeEnd = _to, PrevKv = true };

    private static PutRequest Put => new() { Key = _from, PrevKv = true };

    private static TxnRequest Txn => new()
    {
        Success =
        {
            new RequestOp { RequestRange = new RangeRequest { Key = _from, RangeEnd = _to } },
            new RequestOp { RequestPut = Put },
            new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("b"), RangeEnd = _to, PrevKv = true } },
        },
    };

    public static TheoryData<string> Writes => ["delete", "put", "txn"];

    private static InternalRaftRequest Request(string kind) => kind switch
    {
        "delete" => new() { DeleteRange = Delete },
        "put" => new() { Put = Put },
        _ => new() { Txn = Txn },
    };

    [Theory]
    [MemberData(nameof(Writes))]
    public void Values_for_a_response_are_not_read_if_no_caller_waits_for_it(string kind)
    {
        Assert.Equal(KvError.None, _machine.Apply(Request(kind), isAwaited: false).Error);
        Assert.Equal((5, 0), (_machine.Store.CurrentRevision, _file.Reads));
        var other = new AnswerMemoryTests();
        Assert.Equal(KvError.None, other._machine.Apply(Request(kind)).Error);
        Assert.Equal(
            _machine.Publish(4, 1).Kv.Records().Select(static kv => (kv.Revision, kv.Version)),
            other._machine.Publish(4, 1).Kv.Records().Select(static kv => (kv.Revision, kv.Version)));
    }

    [Fact]
    public void The_response_of_a_delete_is_read_as_the_client_consumes_it()
    {
        var answer = Assert.IsType<DeleteRangeResponseEncoder>(_machine.Apply(Request("delete")).Response);
        Assert.Equal((3, 0), (answer.Deleted, _file.Reads));
        var message = answer.As(DeleteRangeResponse.Parser);
        Assert.Equal(["a", "b", "c"], message.PrevKvs.Select(static kv => kv.Key.ToStringUtf8()));
        Assert.Equal((3, 5, 3), (message.Deleted, message.Header.Revision, _file.Reads));
    }

    [Fact]
    public void A_transaction_response_has_all_requested_values()
    {
        var response = Assert.IsType<TxnResponse>(_machine.Apply(Request("txn")).Response);
        Assert.Equal(
            (3, 1, 2),
            (response.Responses[0].ResponseRange.Kvs.Count, response.Responses[1].ResponsePut.PrevKv.Version,
                response.Responses[2].ResponseDeleteRange.PrevKvs.Count));
    }

    [Fact]
    public void The_response_of_a_large_transaction_is_read_as_the_client_consumes_it()
    {
        var txn = new TxnRequest { Success = { Enumerable.Repeat(Txn.Success[0], 1000), Txn.Success.Skip(1) } };
        var response = Assert.IsType<TxnResponseEncoder>(_machine.Apply(new InternalRaftRequest { Txn = txn }, encodesTxn: true).Response);
        var template = response.ToTemplate();
        var inline = _file.Reads;
        Assert.InRange(inline, 0, 110);
        Assert.Equal((3003, 3), (inline + template.Keys, response.CountOwnBytes()));

        var from = 0;
        template.WritePart(new ArrayBufferWriter<byte>(), ref from, enough: 1);
        Assert.Equal(inline + 1, _file.Reads);
    }

    private sealed class CountingFile : ValueFile
    {
        public int Reads { get; private set; }

        internal override string Path => "values";

        internal override void Read(Span<byte> target, long offset, uint checksum) => Reads++;
    }
}
