using System.Buffers.Binary;
using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Http2;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests;

/// <summary>Sends calls faster than a member reads them, so that they wait in the sockets.</summary>
[Heavy]
public sealed class InputBacklogTests
{
    private const byte Data = 0, Headers = 1, Ping = 6, WindowUpdate = 8, EndStream = 1, Ack = 1, EndHeaders = 4;

    private static readonly byte[] _head = [.. ProtocolRules.Range, .. Field("grpc-timeout", "200m")];
    private static readonly byte[] _body = ServiceHost.Frame(new RangeRequest { Key = NodeHost.B("k") }.ToByteArray());

    /// <summary>Regression: the member answered each call long after its deadline, and reported nothing.</summary>
    [Theory]
    [InlineData("built-in")]
    [InlineData("aspnetcore")]
    public async Task Calls_that_expire_in_the_sockets_are_reported_as_an_overload_and_other_clients_are_served(string server)
    {
        await using var member = new Member(server);
        await member.InitializeAsync();
        using var loud = await ConnectAsync(member.Endpoint);
        using var stop = new CancellationTokenSource();
        var reading = Task.Run(() => ReadToPingAsync(loud));
        var sending = Task.Run(() => SendAsync(loud, stop.Token));

        await Eventually.HoldsAsync(() => member.Node.Gate.ReadOverload is not null || reading.IsCompleted || sending.IsCompleted);
        var quiet = await member.Kv.RangeAsync(new RangeRequest { Key = NodeHost.B("k") });
        await stop.CancelAsync();
        await sending;
        await reading;

        Assert.Equal("ipv4:127.0.0.1", member.Node.Gate.ReadOverload!.Client);
        Assert.Equal(0, quiet.Count);
    }

    private static async Task ReadToPingAsync(RawHttp2 connection)
    {
        var head = await connection.ReadHeadAsync();
        while (head != (Ping, Ack))
        {
            head = await connection.ReadHeadAsync();
        }
    }

    /// <summary>Sends an endless queue of calls, behind which no acknowledgement of a ping gets its turn. Its own ping marks the end.</summary>
    private static async Task SendAsync(RawHttp2 connection, CancellationToken stop)
    {
        var window = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(window, 1 << 30);
        await connection.WriteAsync(Frame(WindowUpdate, 0, 0, window));
        for (var stream = 1; !stop.IsCancellationRequested;)
        {
            using var calls = new MemoryStream();
            for (var i = 0; i < 1000; i++, stream += 2)
            {
                calls.Write(Frame(Headers, EndHeaders, stream, _head));
                calls.Write(Frame(Data, EndStream, stream, _body));
            }

            await connection.WriteAsync(calls.ToArray());
        }

        await connection.WriteAsync(Frame(Ping, 0, 0, new byte[8]));
    }

    private sealed class Member(string server) : NodeHost("", $"--grpc-server={server}");
}
