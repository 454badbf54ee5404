using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Mvccpb;
using Kv.Load.Http2;
using Kv.Load.Servers;
using Kv.Load.Workloads;
using Xunit;

namespace Kv.Testing.Tests.Load;

/// <summary>Plants a wrong byte in each kind of response that the load program reads.</summary>
public sealed class WrongValueTests
{
    private const string Key = "get/0000000001", Range = "/etcdserverpb.KV/Range";
    private static readonly byte[] _get = KvWorkloads.MakeGet(new byte[64], "get/", 1).ToArray();

    [Theory]
    [InlineData("range")]
    [InlineData("stream")]
    [InlineData("transaction")]
    [InlineData("event")]
    [InlineData("previous")]
    public void A_wrong_byte_in_a_response_is_found(string kind)
    {
        Check(Entry(Key));
        Assert.Throws<InvalidDataException>(() => Check(Damaged(Key)));

        void Check(KeyValue entry)
        {
            var range = new RangeResponse { Kvs = { entry } };
            var deletion = new Event { Type = Event.Types.EventType.Delete, Kv = new KeyValue { Key = entry.Key }, PrevKv = entry };
            (string Method, IMessage Response) call = kind switch
            {
                "range" => ("KV/Range", range),
                "stream" => ("KV/RangeStream", new RangeStreamResponse { RangeResponse = range }),
                "transaction" => ("KV/Txn", new TxnResponse { Responses = { new ResponseOp { ResponseRange = range } } }),
                "event" => ("Watch/Watch", new WatchResponse { Events = { new Event { Kv = entry } } }),
                _ => ("Watch/Watch", new WatchResponse { Events = { deletion } }),
            };
            ResponseCheck.For($"/etcdserverpb.{call.Method}", _get).Check(call.Response.ToByteArray());
        }
    }

    [Fact]
    public void The_response_to_another_read_is_found()
    {
        var response = new RangeResponse { Kvs = { Entry("get/0000000002") } };
        Assert.Throws<InvalidDataException>(() => ResponseCheck.For(Range, _get).Check(response.ToByteArray()));
    }

    [Theory]
    [InlineData(Key, 4, true)]
    [InlineData(Key, 5, false)]
    [InlineData("/registry/pods/web-1", 4, false)]
    public void A_wrong_stored_byte_is_found_unless_another_program_has_written_it(string key, long afterRevision, bool isFound)
    {
        var page = new RangeResponse { Kvs = { Damaged(key) } }.ToByteArray();
        Assert.Equal(isFound, Record.Exception(() => StoredValues.CheckPage(page, afterRevision)) is InvalidDataException);
    }

    [Fact]
    public async Task A_wrong_byte_fails_a_running_load()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var connection = await GrpcConnection.ConnectAsync((IPEndPoint)listener.LocalEndpoint, ClientAccess.Open);
        using var server = await listener.AcceptTcpClientAsync(TestContext.Current.CancellationToken);
        var running = new ClosedLoop(Range, static (_, _) => _get).RunAsync([connection], outstanding: 1, PatientTestKit.Patience);

        var message = new RangeResponse { Kvs = { Damaged(Key) } }.ToByteArray();
        byte[] dataOfFirstStream = [0, 0, (byte)(5 + message.Length), 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, (byte)message.Length, .. message];
        await server.GetStream().WriteAsync(dataOfFirstStream, TestContext.Current.CancellationToken);

        var wrong = await Assert.ThrowsAsync<InvalidDataException>(() => running);
        Assert.Equal($"The value of {Key} is wrong from byte 60 of 100.", wrong.Message);
    }

    private static KeyValue Entry(string key) =>
        new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(TestValues.Create(key, 100)), ModRevision = 5 };

    private static KeyValue Damaged(string key)
    {
        var value = TestValues.Create(key, 100);
        value[60] ^= 1;
        return new KeyValue(Entry(key)) { Value = ByteString.CopyFrom(value) };
    }
}
