using System.Buffers;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Xunit;

namespace Kv.Actors.Tests.Apply;

public sealed class RangeChunkEncoderTests
{
    [Theory]
    [InlineData(0, false, true)]
    [InlineData(1, false, false)]
    [InlineData(300, true, false)]
    [InlineData(300, false, true)]
    public void A_chunk_that_is_written_in_parts_parses_as_its_complete_message(int keys, bool keysOnly, bool isLast)
    {
        var header = new ResponseHeader { ClusterId = ulong.MaxValue, MemberId = ulong.MaxValue, Revision = long.MaxValue, RaftTerm = ulong.MaxValue };
        var summary = isLast ? new RangeResponse { Header = header, More = true, Count = long.MaxValue } : null;
        var chunk = new RangeChunkEncoder(Read(keys), keysOnly, summary);

        var output = new ArrayBufferWriter<byte>();
        var next = 0;
        do
        {
            chunk.WritePart(output, ref next, enough: 1000);
        }
        while (next < keys);

        var parsed = RangeStreamResponse.Parser.ParseFrom(output.WrittenSpan);
        Assert.Equal(chunk.ToMessage(), parsed);
        Assert.Equal((parsed.CalculateSize(), parsed.CalculateSize()), (output.WrittenCount, chunk.Size()));
        Assert.Equal((keys, summary?.Header), (parsed.RangeResponse.Kvs.Count, parsed.RangeResponse.Header));
        Assert.All(parsed.RangeResponse.Kvs, kv => Assert.Equal(keysOnly ? ByteString.Empty : kv.Key, kv.Value));
    }

    private static RangeResult Read(int keys)
    {
        var store = new MvccStore();
        var txn = store.BeginTxn();
        for (var i = 0; i < keys; i++)
        {
            byte[] key = [1, (byte)(i >> 8), (byte)i];
            txn.Put(key, key, LeaseId.None);
        }

        txn.End();
        return store.Publish().Range(new RangeQuery(KeyRange.All)).Value!;
    }
}
