using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public sealed class RequestEncoderTests
{
    private readonly RequestMemory _memory = new();

    [Fact]
    public void Every_request_has_the_same_bytes_as_with_protobuf()
    {
        var random = new Random(11);
        for (var i = 0; i < 300; i++)
        {
            var request = new InternalRaftRequest { Header = new RequestHeader { Id = (ulong)random.NextInt64() } };
            if (random.Next(2) == 0)
            {
                request.Put = Put(random);
            }
            else
            {
                request.Txn = Txn(random, depth: 2);
            }

            var before = request.Clone();
            var bytes = RequestEncoder.Encode(request, _memory);
            Assert.Equal(before.ToByteArray(), bytes.ToArray());
            Assert.Equal(before, request);
            Assert.Equal(before, RequestReader.Read(bytes));
        }
    }

    [Fact]
    public void The_store_keeps_large_values_in_the_buffer_of_their_request()
    {
        var value = new byte[1000];
        value.AsSpan().Fill(3);
        var request = new InternalRaftRequest
        {
            Header = new RequestHeader { Id = 1 },
            Txn = new TxnRequest
            {
                Success = { new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(value) } } },
            },
        };
        var bytes = RequestEncoder.Encode(request, _memory);
        Assert.True(RequestMemory.TryFind(bytes, out var encoded));
        foreach (var same in new[] { request, RequestReader.Read(bytes) })
        {
            var kept = new ValueSegments().Add(same.Txn.Success[0].RequestPut.Value.Memory);
            Assert.Same(encoded.Holder, kept.Holder);
            Assert.Equal(value, new KeyVersion([1], kept, new Revision(2, 0), 2, 1, LeaseId.None).ReadValue().ToArray());
        }
    }

    [Fact]
    public void Small_values_are_copied_so_that_their_requests_can_be_freed()
    {
        var request = new InternalRaftRequest
        {
            Header = new RequestHeader { Id = 1 },
            Put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8("v") },
        };
        Assert.False(RequestMemory.TryFind(RequestEncoder.Encode(request, _memory), out _));
    }

    private static PutRequest Put(Random random)
    {
        var value = new byte[random.Next(4) == 0 ? random.Next(3) : random.Next(2000)];
        random.NextBytes(value);
        return new PutRequest
        {
            Key = ByteString.CopyFromUtf8($"key{random.Next(100)}"),
            Value = ByteString.CopyFrom(value),
            Lease = random.Next(3),
            PrevKv = random.Next(2) == 0,
        };
    }

    private static TxnRequest Txn(Random random, int depth)
    {
        var txn = new TxnRequest
        {
            Compare =
            {
                new Compare
                {
                    Key = ByteString.CopyFromUtf8("c"),
                    Value = ByteString.CopyFrom(new byte[random.Next(300)]),
                    Target = Compare.Types.CompareTarget.Value,
                },
            },
        };
        for (var i = random.Next(4); i > 0; i--)
        {
            (random.Next(2) == 0 ? txn.Success : txn.Failure).Add(random.Next(4) switch
            {
                0 when depth > 0 => new RequestOp { RequestTxn = Txn(random, depth - 1) },
                1 => new RequestOp { RequestRange = new RangeRequest { Key = ByteString.CopyFromUtf8("r") } },
                _ => new RequestOp { RequestPut = Put(random) },
            });
        }

        return txn;
    }

    [Theory]
    [InlineData(1, ValueSegments.LargeValueBytes, true)]
    [InlineData(0, ValueSegments.LargeValueBytes, false)]
    [InlineData(ValueSegments.LargeValueBytes, 0, false)]
    [InlineData(1, 1000, false)]
    public void A_large_put_is_read_without_a_copy_of_its_value(int keyBytes, int valueBytes, bool isInPlace)
    {
        var put = new PutRequest { Key = ByteString.CopyFrom(new byte[keyBytes]), Value = ByteString.CopyFrom(new byte[valueBytes]), Lease = 7, PrevKv = true };
        var request = new InternalRaftRequest { Header = new RequestHeader { Id = 5, User = "shop" }, Put = put };
        var encoded = request.ToByteArray();

        var read = RequestReader.ReadInPlace(encoded);

        Assert.Equal(request, read);
        Assert.Equal(isInPlace, read.Put.Value.Span.Overlaps(encoded));
    }
}
