using System.IO.Pipelines;
using System.Net;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Kv.Client.Connections;
using Kv.Testing.Pools;
using Xunit;

namespace Kv.Client.Tests.Connections;

/// <summary>Tests the pooled arrays of requests and responses.</summary>
public sealed class PooledMessageTests
{
    [Fact]
    public async Task Messages_are_whole_or_fail_whichever_rent_fails()
    {
        BytesValue[] messages = [Message(100), Message(40_000), Message(300_000)];

        var rents = await PoolCheck.FailEachRentAsync(async () =>
        {
            var body = new MemoryStream();
            foreach (var message in messages)
            {
                using var content = new GrpcContent(message, Task.CompletedTask);
                await content.CopyToAsync(body);
            }

            body.Position = 0;
            using var response = await OpenAsync(body);
            foreach (var message in messages)
            {
                Assert.Equal(message, await response.ReadAsync(BytesValue.Parser, CancellationToken.None));
            }
        });

        Assert.Equal(6, rents);
    }

    /// <summary>A snapshot's reader abandons a read that its caller cancels.</summary>
    [Fact]
    public async Task A_response_that_is_disposed_during_a_read_keeps_its_buffer_until_the_read_ends()
    {
        var check = new PoolCheck();
        check.Enter();
        var network = new Pipe();
        var response = await OpenAsync(network.Reader.AsStream(leaveOpen: true));
        var reading = response.ReadAsync(BytesValue.Parser, CancellationToken.None);

        response.Dispose();
        using var content = new GrpcContent(Message(100), Task.CompletedTask);
        await content.CopyToAsync(network.Writer.AsStream());

        Assert.Equal(Message(100), await reading);
        check.ThrowIfFaulty();
    }

    private static BytesValue Message(int bytes)
    {
        var value = new byte[bytes];
        new Random(bytes).NextBytes(value);
        return new BytesValue { Value = ByteString.CopyFrom(value) };
    }

    private static ValueTask<GrpcResponse> OpenAsync(Stream body) =>
        GrpcResponse.OpenAsync(new HttpResponseMessage(HttpStatusCode.OK) { Content = new StreamContent(body) }, CancellationToken.None);
}
