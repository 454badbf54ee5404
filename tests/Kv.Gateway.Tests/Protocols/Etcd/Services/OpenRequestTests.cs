using System.Collections.Concurrent;
using Grpc.Core;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests.Services;

/// <summary>Tests the memory held by incomplete requests and by requests whose responses are not read.</summary>
public sealed class OpenRequestTests
{
    private const byte Data = 0, Headers = 1, Reset = 3, Settings = 4, Continuation = 9, End = 1, EndHeaders = 4;
    private static readonly Marshaller<string> _text = Marshallers.StringMarshaller;
    private readonly ConcurrentQueue<WeakReference> _requests = new();

    /// <summary>Regression: a thousand header blocks of nearly a megabyte each, without a body, held a gigabyte that was not counted.</summary>
    [Fact]
    public async Task Large_headers_count_as_memory_until_their_call_ends()
    {
        const int Streams = 10, Bytes = 900_000;
        await using var host = await StartAsync();
        using var client = await ConnectAsync(host.Endpoint);
        var head = new string('a', Bytes);
        Assert.Equal("", await client.SendAsync([.. Enumerable.Range(0, 1_000).SelectMany(i => Head((2 * i) + 1, i < Streams ? head : $"short {i}"))]));
        Assert.InRange(host.Memory.Held, Streams * Bytes, Streams * (Bytes + 1_000));
        Assert.Equal("", await client.SendAsync([.. Enumerable.Range(0, Streams).SelectMany(static i => Frame(Reset, 0, (2 * i) + 1, [0, 0, 0, 8]))]));
        Assert.Equal(0, host.Memory.Held);
    }

    [Fact]
    public async Task Large_headers_are_refused_while_memory_is_short()
    {
        await using var host = await StartAsync(memoryBytes: 500_000);
        using var client = await ConnectAsync(host.Endpoint);
        var head = new string('a', 200_000);
        Assert.Equal("reset 7 11", await client.SendAsync([.. Head(1, head), .. Head(3, head), .. Head(5, head), .. Head(7, head), .. Head(9, "short")]));
    }

    [Fact]
    public async Task A_request_is_forgotten_when_its_call_ends_though_the_answer_is_not_read()
    {
        await using var host = await StartAsync();
        using var client = await ConnectAsync(host.Endpoint);
        await client.SendAsync(Frame(Settings, 0, 0, [0, 4, 0, 0, 0, 0]));
        for (var id = 1; id < 40; id += 2)
        {
            await client.SendAsync([.. Head(id, "short"), .. Frame(Data, End, id, ServiceHost.Frame(new byte[10_000]))]);
        }

        // After a slow call, the next calls run on the thread pool and may end after the ping is answered.
        await Eventually.HoldsAsync(() => _requests.Count == 20);
        await Eventually.ReturnsAsync(() => Task.FromResult(CountAlive()), static alive => alive <= 2);       // a stack may still have the last

        int CountAlive()
        {
            GC.Collect();
            return _requests.Count(static request => request.IsAlive);
        }
    }

    private Task<ServiceHost> StartAsync(long memoryBytes = long.MaxValue) => ServiceHost.StartAsync(
        binder => binder.AddMethod(
            new Method<string, string>(MethodType.Unary, "test.Test", "Call", _text, _text),
            (string request, ServerCallContext _) =>
            {
                _requests.Enqueue(new WeakReference(request));
                return Task.FromResult("answered");
            }),
        memoryBytes: memoryBytes);

    private static byte[] Head(int id, string metadata)
    {
        const int Part = 16_384;
        byte[] block =
        [
            .. Field(":method", "POST"), .. Field(":scheme", "http"), .. Field(":path", "/test.Test/Call"), .. Field("content-type", "application/grpc"),
            .. Field("grpc-test", metadata),
        ];
        var parts = block.Chunk(Part).ToArray();
        return [.. parts.SelectMany((part, i) => Frame(i == 0 ? Headers : Continuation, i == parts.Length - 1 ? EndHeaders : (byte)0, id, part))];
    }
}
