using System.Buffers;
using System.IO.Compression;
using System.Net;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Tests.Logging;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Http2.Calls;

/// <summary>Tests calls without a connection: what they return and release, whatever the client does.</summary>
public sealed class GrpcCallTests
{
    private static readonly Marshaller<string> _text = Marshallers.StringMarshaller;
    private readonly FakeTimeProvider _clock = new();
    private readonly LineCount _log = new();
    private readonly NodeStatus _status = new(new NodeId(1), new ClusterId(1));
    private readonly TaskCompletionSource _served = new();

    [Fact]
    public void A_deadline_counts_though_the_request_never_comes()
    {
        var transport = new Transport { Timeout = "100m" };
        var call = Begin(transport, "One");
        call.Receive(new ReadOnlySequence<byte>([0, 0]), isLast: false);
        _clock.Advance(TimeSpan.FromMilliseconds(150));
        Assert.Equal((StatusCode.DeadlineExceeded, true, 1), (transport.Status.StatusCode, transport.IsLate, transport.Left));
        call.Receive(new ReadOnlySequence<byte>([0, 0, 0]), isLast: true);
        call.Abort();
        Assert.Equal((StatusCode.DeadlineExceeded, 1), (transport.Status.StatusCode, transport.Left));
    }

    [Theory]
    [InlineData("0S", StatusCode.DeadlineExceeded)]
    [InlineData("99n", StatusCode.DeadlineExceeded)]
    [InlineData("-1S", StatusCode.Internal)]
    [InlineData("soon", StatusCode.Internal)]
    public void A_call_with_an_expired_or_invalid_timeout_is_not_served(string timeout, StatusCode expected)
    {
        foreach (var method in (string[])["One", "Many"])
        {
            var transport = new Transport { Timeout = timeout };
            Begin(transport, method).Receive(new ReadOnlySequence<byte>(ServiceHost.Frame("a"u8.ToArray())), isLast: true);
            Assert.Equal((expected, false, 1, 0), (transport.Status.StatusCode, transport.IsLate, transport.Left, transport.Messages));
        }
    }

    /// <summary>Codes and texts are those of etcd 3.5.30.</summary>
    [Theory]
    [InlineData("One", "", StatusCode.Unknown, "EOF")]
    [InlineData("One", "000000", StatusCode.Unknown, "EOF")]
    [InlineData("One", "0000000002", StatusCode.Unknown, "unexpected EOF")]
    [InlineData("One", "000000000261", StatusCode.Unknown, "unexpected EOF")]
    [InlineData("List", "000000", StatusCode.Internal, "cardinality violation: received no request message from non-client-streaming RPC")]
    [InlineData("List", "000000000261", StatusCode.Internal, "unexpected EOF")]
    [InlineData("Many", "000000", StatusCode.OK, "")]
    [InlineData("Many", "000000000261", StatusCode.Internal, "unexpected EOF")]
    public void A_truncated_request_gets_an_error(string method, string sent, StatusCode code, string text)
    {
        var transport = new Transport();
        Begin(transport, method).Receive(new ReadOnlySequence<byte>(Convert.FromHexString(sent)), isLast: true);
        Assert.Equal((code, text, 1, 0), (transport.Status.StatusCode, transport.Status.Detail ?? "", transport.Left, transport.Messages));
    }

    [Theory]
    [InlineData(false, StatusCode.OK)]
    [InlineData(true, StatusCode.ResourceExhausted)]
    public async Task A_client_that_is_behind_waits_for_its_next_answer(bool staysBehind, StatusCode expected)
    {
        var transport = new Transport { IsBehind = true };
        Begin(transport, "One").Receive(new ReadOnlySequence<byte>(ServiceHost.Frame("a"u8.ToArray())), isLast: true);
        Assert.Equal(0, transport.Left);
        transport.IsBehind = staysBehind;
        _clock.Advance(TimeSpan.FromSeconds(6));
        await transport.Ended.WaitAsync(ServiceHost.Patience);
        Assert.Equal(expected, transport.Status.StatusCode);
    }

    [Theory]
    [InlineData("One")]
    [InlineData("Many")]
    public void A_partial_request_counts_as_memory_until_it_is_complete_or_memory_runs_out(string method)
    {
        var transport = new Transport();
        var call = Begin(transport, method);
        call.Receive(new ReadOnlySequence<byte>([0, 0, 0, 0, 2]), isLast: false);
        call.Receive(new ReadOnlySequence<byte>("a"u8.ToArray()), isLast: false);
        Assert.Equal(6, transport.Held);
        call.Receive(new ReadOnlySequence<byte>("b"u8.ToArray()), isLast: true);
        Assert.Equal((StatusCode.OK, 1, 0), (transport.Status.StatusCode, transport.Left, transport.Held));

        transport = new Transport();
        call = Begin(transport, method);
        call.Receive(new ReadOnlySequence<byte>([0, 0, 0, 0, 2]), isLast: false);
        transport.IsBehind = true;
        call.Receive(new ReadOnlySequence<byte>("a"u8.ToArray()), isLast: false);
        Assert.Equal((StatusCode.ResourceExhausted, 1, 0), (transport.Status.StatusCode, transport.Left, transport.Held));
    }

    [Fact]
    public void Data_that_a_service_leaves_unread_is_returned_to_the_flow_control_window()
    {
        var transport = new Transport();
        var call = Begin(transport, "Many");                   // answers the first request and returns
        call.Receive(new ReadOnlySequence<byte>([.. ServiceHost.Frame("a"u8.ToArray()), .. new byte[100_000]]), isLast: false);
        Assert.Equal((StatusCode.OK, 1), (transport.Status.StatusCode, transport.Left));
        call.Receive(new ReadOnlySequence<byte>(new byte[1_000]), isLast: false);
        Assert.Equal(6 + 100_000 + 1_000, transport.Consumed);
    }

    [Fact]
    public void A_refused_call_does_not_count_as_in_flight()
    {
        _status.Publish(new RaftView(3, 1, Role.Follower, IsSoleVoter: false, IsLearner: true));
        var transport = new Transport();
        var server = Server();
        server.Begin(server.Find("/etcdserverpb.Test/One")!, transport, out var call);
        Assert.Null(call);
        server.Refuse("/etcdserverpb.Test/None", transport);
        Assert.Equal(2, transport.Left);
    }

    [Theory]
    [InlineData("whole", StatusCode.OK)]
    [InlineData("cut", StatusCode.Internal)]
    [InlineData("78200000", StatusCode.Internal)]              // zlib's "a dictionary is needed"
    public void A_compressed_request_is_accepted_completely_or_not_at_all(string what, StatusCode expected)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Optimal, leaveOpen: true))
        {
            gzip.Write("aaaaaaaaaabbbbbbbbbbcccccccccc0123456789"u8);
        }

        var bytes = what == "whole" ? packed.ToArray() : what == "cut" ? packed.ToArray()[..^12] : Convert.FromHexString(what);
        var frame = ServiceHost.Frame(bytes);
        frame[0] = 1;
        var transport = new Transport();
        Begin(transport, "One").Receive(new ReadOnlySequence<byte>(frame), isLast: true);
        Assert.Equal((expected, 1, 0), (transport.Status.StatusCode, transport.Left, transport.Held));
    }

    /// <summary>A few bytes decompress to megabytes. A client could otherwise hold them in thousands of calls that wait for a leader.</summary>
    [Theory]
    [InlineData("WaitOne")]
    [InlineData("WaitMany")]
    public void A_compressed_request_counts_at_its_full_size_until_its_call_ends(string method)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Optimal, leaveOpen: true))
        {
            // So short that the objects of the decoded request do not count.
            gzip.Write(Enumerable.Repeat((byte)'a', 300).ToArray());
        }

        var frame = ServiceHost.Frame(packed.ToArray());
        frame[0] = 1;
        var transport = new Transport();
        Begin(transport, method).Receive(new ReadOnlySequence<byte>(frame), isLast: true);
        Assert.Equal((0, 300), (transport.Left, transport.Held));
        _served.SetResult();
        Assert.Equal((StatusCode.OK, 1, 0), (transport.Status.StatusCode, transport.Left, transport.Held));
    }

    [Fact]
    public void A_large_request_counts_as_memory_until_its_call_ends()
    {
        var transport = new Transport();
        var call = Begin(transport, "WaitOne");
        call.Receive(new ReadOnlySequence<byte>([0, 0, 0, 0, 2]), isLast: false);
        call.Receive(new ReadOnlySequence<byte>("ab"u8.ToArray()), isLast: true);
        Assert.Equal((0, 2), (transport.Left, transport.Held));
        _served.SetResult();
        Assert.Equal((1, 0), (transport.Left, transport.Held));
    }

    /// <summary>Regression: a hundred thousand briefly open calls with headers but no request filled the disk with log lines.</summary>
    [Fact]
    public async Task A_call_without_a_request_is_not_slow_and_slow_calls_cannot_flood_the_log()
    {
        var server = Server(slowCall: TimeSpan.FromSeconds(-1));         // every call is
        for (var i = 0; i < 100; i++)
        {
            Begin(new Transport(), "One", server).Abort();
        }

        Assert.Equal(0, _log.Of("request stats"));
        for (var i = 0; i < 100; i++)
        {
            var transport = new Transport();
            Begin(transport, "One", server).Receive(new ReadOnlySequence<byte>(ServiceHost.Frame("a"u8.ToArray())), isLast: true);
            await transport.Ended.WaitAsync(ServiceHost.Patience);
        }

        Assert.Equal(20, _log.Of("request stats"));
    }

    /// <summary>A lost cancellation would let a Lock call whose client has left win the lock.</summary>
    [Fact]
    public async Task A_call_that_is_aborted_while_its_service_first_asks_for_the_token_is_cancelled()
    {
        var server = Server();
        var calls = await Race.RunAsync(20_000, BeginWaiting, static call => call.Abort(), static call => _ = call.CancellationToken);
        Assert.Equal(0, calls.Count(static call => !call.CancellationToken.IsCancellationRequested));

        GrpcCall BeginWaiting()
        {
            var call = Begin(new Transport(), "WaitOne", server);
            call.Receive(new ReadOnlySequence<byte>(ServiceHost.Frame("a"u8.ToArray())), isLast: false);
            return call;
        }
    }

    private GrpcCall Begin(Transport transport, string method, GrpcServer? server = null)
    {
        server ??= Server();
        server.Begin(server.Find($"/etcdserverpb.Test/{method}")!, transport, out var call);
        call!.Start();
        return call;
    }

    private GrpcServer Server(TimeSpan? slowCall = null) => ServiceHost.ServerOf(
        binder =>
        {
            binder.AddMethod(new Method<string, string>(MethodType.Unary, "etcdserverpb.Test", "WaitOne", _text, _text), async (request, _) =>
            {
                await _served.Task;
                return request;
            });
            binder.AddMethod(new Method<string, string>(MethodType.DuplexStreaming, "etcdserverpb.Test", "WaitMany", _text, _text), async (requests, _, _) =>
            {
                await requests.MoveNext(CancellationToken.None);
                await _served.Task;
            });
            binder.AddMethod(
                new Method<string, string>(MethodType.Unary, "etcdserverpb.Test", "One", _text, _text), static (request, _) => Task.FromResult(request));
            binder.AddMethod(
                new Method<string, string>(MethodType.DuplexStreaming, "etcdserverpb.Test", "Many", _text, _text), static async (requests, responses, _) =>
                {
                    if (await requests.MoveNext(CancellationToken.None))
                    {
                        await responses.WriteAsync(requests.Current);
                    }
                });
            binder.AddMethod(
                new Method<string, string>(MethodType.ServerStreaming, "etcdserverpb.Test", "List", _text, _text),
                static (request, responses, _) => responses.WriteAsync(request));
        },
        slowCall: slowCall,
        status: _status,
        clock: _clock,
        log: _log);

    private sealed class Transport : ICallTransport
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public string? Timeout { get; init; }

        public Task Ended => _ended.Task;

        public Status Status { get; private set; }

        /// <summary>The deadline passed while the service worked.</summary>
        public bool IsLate { get; private set; }

        public int Left { get; private set; }

        public int Consumed { get; private set; }

        public int Messages { get; private set; }

        public EndPoint? Remote => null;

        public IFeatureCollection Features { get; } = new FeatureCollection();

        public string? Header(string name) => name switch
        {
            "grpc-timeout" => Timeout,
            "grpc-encoding" => "gzip",
            _ => null,
        };

        public bool IsBehind { get; set; }

        public long Held { get; private set; }

        public Metadata Metadata() => [];

        public void Hold(long bytes) => Held += bytes;

        public void Consume(int bytes) => Consumed += bytes;

        public void SendHeaders(Metadata headers)
        {
        }

        public Task SendMessage(DataWriter message, bool isFollowed)
        {
            Messages++;
            return Task.CompletedTask;
        }

        public void SendOnlyMessage(DataWriter message, Metadata? trailers) => (Status, Messages) = (Status.DefaultSuccess, Messages + 1);

        public void SendStatus(Status status, Metadata? trailers) => Status = status;

        public void SendTimeout(Status status) => (Status, IsLate) = (status, true);

        public void Release()
        {
            Left++;
            _ended.TrySetResult();
        }
    }
}
