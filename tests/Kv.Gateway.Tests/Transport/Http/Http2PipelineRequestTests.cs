using System.Collections.Concurrent;
using System.IO.Pipelines;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Http2;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests.Http;

/// <summary>Tests page requests on a connection whose client reads no response.</summary>
public sealed class Http2PipelineRequestTests : IHttp2Application, IAsyncDisposable
{
    private const byte Headers = 1, Settings = 4;
    private const int PageBytes = 128 * 1024, MemoryBytes = 5 * PageBytes;           // whole arrays
    private readonly Pipe _toServer = new(new PipeOptions(pauseWriterThreshold: 0)), _toClient = new(new PipeOptions(pauseWriterThreshold: 0));
    private readonly FakeTimeProvider _clock = new();
    private readonly FakeResponseMemory _memory = new(static () => MemoryBytes);
    private readonly ConcurrentQueue<string> _served = new();
    private readonly ConcurrentQueue<int> _servingThreads = new();
    private readonly Task _running;

    public Http2PipelineRequestTests()
    {
        var connection = new DefaultConnectionContext("test", new Duplex(_toServer.Reader, _toClient.Writer), new Duplex(_toClient.Reader, _toServer.Writer));
        var limits = new Http2ConnectionLimits(uint.MaxValue, TimeSpan.Zero, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, _memory);
        _running = new Http2Connection(connection, this, limits, _clock).RunAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _toServer.Writer.CompleteAsync();
        await _running.WaitAsync(ServiceHost.Patience);
    }

    /// <summary>Regression: ten thousand unread metrics pages used up the memory budget of all clients.</summary>
    [Fact]
    public async Task Pages_of_a_client_that_is_behind_wait_and_are_then_refused()
    {
        const int Pages = 100;
        byte[] head = [.. Field(":method", "GET"), .. Field(":scheme", "http"), .. Field(":path", "/metrics")];
        await _toServer.Writer.WriteAsync((byte[])[.. Http2Connection.Preface, .. Frame(Settings, 0, 0, [0, 4, 0, 0, 0, 0])]);
        for (var i = 0; i < Pages; i++)
        {
            await _toServer.Writer.WriteAsync(Frame(Headers, 5, (2 * i) + 1, head));
        }

        var (begun, refused) = (0, 0);
        while (begun + refused < Pages)
        {
            var next = NextAsync();
            while (!next.IsCompleted)
            {
                _clock.Advance(TimeSpan.FromSeconds(1));
                await Task.Yield();
            }

            var (type, flags) = await next;
            if (type == Headers)
            {
                (begun, refused) = (flags & 1) == 0 ? (begun + 1, refused) : (begun, refused + 1);
            }
        }

        // When one thread's page fills the memory, each other thread may have passed the check with one more.
        const int PagesThatFit = MemoryBytes / PageBytes;
        var otherThreads = _servingThreads.Distinct().Count() - 1;
        Assert.InRange(begun, PagesThatFit, PagesThatFit + otherThreads);
        Assert.NotEqual(0, refused);
        Assert.Equal(begun, _served.Count);
        await Eventually.ReturnsAsync(() => Task.FromResult(_memory.Held), held => held == (long)begun * (PageBytes + ResponseMemory.StreamBytes));
    }

    Http2Stream? IHttp2Application.Begin(RequestHead head, Http2Connection connection, int stream)
    {
        var request = new Http2PipelineRequest(connection, stream);
        connection.Open(request);
        request.Begin(head, ServeAsync, NullLogger.Instance);
        return request;
    }

    void IHttp2Application.Failed(Exception failure) => _served.Enqueue(failure.Message);

    private Task ServeAsync(HttpContext http)
    {
        _served.Enqueue(http.Request.Path.Value!);
        _servingThreads.Enqueue(Environment.CurrentManagedThreadId);
        return TextResponses.Write(http, 200, TextResponses.Text, new string('a', PageBytes));
    }

    private async Task<(byte Type, int Flags)> NextAsync()
    {
        while (true)
        {
            var read = await _toClient.Reader.ReadAsync().AsTask().WaitAsync(ServiceHost.Patience);
            if (FrameHead.TryRead(read.Buffer, out var head) && read.Buffer.Length >= 9 + head.Length)
            {
                _toClient.Reader.AdvanceTo(read.Buffer.GetPosition(9 + head.Length));
                return ((byte)head.Type, (int)head.Flags);
            }

            _toClient.Reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
