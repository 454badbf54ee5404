using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Http2;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests.Services;

/// <summary>Tests full lists of a large store whose clients do not read them.</summary>
[Collection(Alone.Name)]
public sealed class UnreadListTests(NodeHost node) : IClassFixture<NodeHost>
{
    private const byte Data = 0, Headers = 1, End = 1, EndHeaders = 4;

    [Fact]
    public async Task Many_lists_at_once_hold_no_copies_of_the_store()
    {
        const int Keys = 20, ValueBytes = 1_000_000, Lists = 50;
        for (var i = 0; i < Keys; i++)
        {
            await node.Kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8($"list/{i}"), Value = ByteString.CopyFrom(new byte[ValueBytes]) });
        }

        var request = ServiceHost.Frame(new RangeRequest { Key = ByteString.CopyFromUtf8("list/"), RangeEnd = ByteString.CopyFromUtf8("list0") }.ToByteArray());
        byte[] head =
        [
            .. Field(":method", "POST"), .. Field(":scheme", "http"), .. Field(":path", "/etcdserverpb.KV/Range"), .. Field("content-type", "application/grpc"),
        ];
        var clients = new List<RawHttp2>();
        var before = GC.GetTotalMemory(forceFullCollection: true);
        try
        {
            for (var i = 0; i < Lists; i++)
            {
                clients.Add(await ConnectAsync(node.Endpoint));
                await clients[i].BeginAsync([.. Frame(Headers, EndHeaders, 1, head), .. Frame(Data, End, 1, request)]);
            }

            var held = GC.GetTotalMemory(forceFullCollection: true) - before;
            var all = (long)Lists * Keys * ValueBytes;         // Grpc.AspNetCore buffers each whole response, but only once
            Assert.True(held < (NodeHost.IsBuiltIn ? all / 4 : all * 5 / 4), $"{held} bytes are held for {Lists} lists of {Keys * ValueBytes} bytes");
        }
        finally
        {
            clients.ForEach(static client => client.Dispose());
        }
    }
}
