using System.Buffers;
using System.IO.Pipelines;
using Grpc.Core;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Tests.Logging;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Http2.Calls;

/// <summary>Tests a service that writes after its client is gone, but before the connection's reader has aborted the call.</summary>
public sealed class Http2CallTests : IAsyncDisposable
{
    private const string Unexpected = "a call failed unexpectedly";

    private static readonly Marshaller<string> _text = Marshallers.StringMarshaller;
    private readonly LineCount _log = new();
    private readonly DefaultConnectionContext _context;
    private readonly Http2Connection _connection;
    private readonly Http2Call _call;

    public Http2CallTests()
    {
        var pipes = new Duplex(new Pipe().Reader, new Pipe().Writer);
        var memory = new FakeResponseMemory(static () => long.MaxValue);
        var limits = new Http2ConnectionLimits(uint.MaxValue, TimeSpan.Zero, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, memory);
        var server = ServiceHost.ServerOf(Bind, log: _log);
        var dispatcher = new Http2Dispatcher(server, _log) { Pipeline = TextResponses.NotFound };
        _context = new DefaultConnectionContext("test", pipes, pipes);
        _connection = new Http2Connection(_context, dispatcher, limits, new FakeTimeProvider());
        _call = new Http2Call(_connection, id: 1, new RequestHead());
        _connection.Output.Open(_call);
        _call.Begin(server, server.Find("/etcdserverpb.Test/List")!);
    }

    public ValueTask DisposeAsync() => _context.DisposeAsync();

    [Fact]
    public void A_write_to_a_stream_that_the_client_has_reset_logs_no_error()
    {
        _connection.Output.Close(_call.Id);

        RunService();

        Assert.Equal(0, _connection.Output.Requests);
        Assert.Equal(0, _log.Of(Unexpected));
    }

    /// <summary>Go's client resumes a watch after a lost connection, but gives it up after the status UNKNOWN or CANCELLED.</summary>
    [Fact]
    public async Task A_write_to_an_evicted_client_logs_no_error_and_sends_no_status()
    {
        _connection.Memory.Evict();
        await Eventually.HoldsAsync(() => _context.ConnectionClosed.IsCancellationRequested);

        RunService();

        Assert.Equal(0, _connection.Output.Requests);
        Assert.False(_call.IsOutputOver);
        Assert.Equal(0, _log.Of(Unexpected));
    }

    private static void Bind(ServiceBinderBase binder) => binder.AddMethod(
        new Method<string, string>(MethodType.ServerStreaming, "etcdserverpb.Test", "List", _text, _text),
        static (request, responses, _) => responses.WriteAsync(request));

    private void RunService() => _call.Receive(new ReadOnlySequence<byte>(ServiceHost.Frame("a"u8.ToArray())), isLast: true);

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
