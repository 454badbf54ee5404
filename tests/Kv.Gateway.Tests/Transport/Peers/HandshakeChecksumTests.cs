using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Gateway.Config;
using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Peers;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Tests how two networks agree on checksums. The test carries the request and the response between them, and changes either.</summary>
public sealed partial class HandshakeChecksumTests : IPeerStreamServer, IAsyncLifetime
{
    private const string Reason = "to field mismatch", EndOfHead = "\r\n\r\n";

    private static readonly PeerStreamHead _head = new(PeerStreamKind.Bulk, new ClusterId(0xa9), new NodeId(1), new NodeId(2))
    {
        Incarnation = 7,
        Lineage = 0xb,
        LineageBasis = 0xc,
    };

    private readonly int _port = FreePorts.Next();
    private readonly TcpListener _relay = new(IPAddress.Loopback, 0);
    private readonly Counter _mismatches = new PeerMetrics(new MetricsRegistry()).ChecksumMismatches;
    private readonly ConcurrentQueue<PeerStreamHead> _heads = new();
    private readonly PeerNetwork _network;
    private volatile string? _refusal;

    public HandshakeChecksumTests()
    {
        string[] urls = [$"http://127.0.0.1:{_port}"];
        var config = ConfigurationFactory.ParseString(HoconOverlay.Lists(("kv.peer.listen-urls", urls), ("kv.peer.advertise-urls", urls)));
        var settings = KvSettings.Read(config.WithFallback(ReferenceConfig.Load()));
        var mismatches = new ChecksumMismatches(NullLogger.Instance, _mismatches, TimeProvider.System);
        _network = new PeerNetwork(settings, new ListenSockets(false, false), TextResponses.NotFound, NullLogger.Instance, TimeProvider.System, mismatches);
    }

    [GeneratedRegex(@"X-Kv-[\w-]*Checksum: \w+\r\n")]
    private static partial Regex ChecksumHeader { get; }

    public async ValueTask InitializeAsync()
    {
        _relay.Start();
        await _network.ListenAsync(this);
    }

    public async ValueTask DisposeAsync()
    {
        _relay.Dispose();
        await _network.DisposeAsync();
    }

    [Fact]
    public async Task Two_networks_agree_on_these_checksums()
    {
        var request = await CaptureRequestAsync();
        var response = await AskAsync(request);

        Assert.Contains("X-Kv-Checksum: 3701ff46\r\nX-Kv-Repeated-Checksum: 3701ff46\r\n", request, StringComparison.Ordinal);
        Assert.Contains("X-Kv-Checksum: 90c81c51\r\nX-Kv-Repeated-Checksum: 90c81c51\r\n", response, StringComparison.Ordinal);
        Assert.EndsWith(EndOfHead + Format.Checksummed, response, StringComparison.Ordinal);
        Assert.Equal(Format.Checksummed, await AnswerAsync(response));
        Assert.Equal(0, _mismatches.Value);
    }

    [Fact]
    public async Task A_release_without_checksums_gets_plain_frames_in_both_directions()
    {
        var request = ChecksumHeader.Replace(await CaptureRequestAsync(), "");
        var response = ChecksumHeader.Replace(await AskAsync(request), "");

        Assert.EndsWith(EndOfHead + Format.Plain, response, StringComparison.Ordinal);
        Assert.Equal(Format.Plain, await AnswerAsync(response));
        Assert.Equal(0, _mismatches.Value);
    }

    [Fact]
    public async Task A_caller_notices_that_both_checksums_of_its_request_were_lost()
    {
        var request = ChecksumHeader.Replace(await CaptureRequestAsync(), "");
        var response = await AskAsync(request);

        Assert.EndsWith("does not match its checksum", await AnswerAsync(response), StringComparison.Ordinal);
        Assert.Equal(1, _mismatches.Value);
    }

    [Fact]
    public async Task No_flipped_bit_of_a_request_changes_its_head_or_turns_checksums_off()
    {
        foreach (var damaged in FlipEachBit(await CaptureRequestAsync()))
        {
            var before = _mismatches.Value;

            var response = await AskAsync(damaged + EndOfHead);        // the flip may have hit the end of the head

            Assert.False(response.EndsWith(Format.Plain, StringComparison.Ordinal), damaged);
            Assert.Equal(response.Contains("does not match its checksum", StringComparison.Ordinal) ? 1 : 0, _mismatches.Value - before);
        }

        Assert.NotEmpty(_heads);                                       // the case of a header's name has no meaning
        Assert.All(_heads, static head => Assert.Equal(_head, head with { Remote = null }));
        Assert.NotEqual(0, _mismatches.Value);
    }

    [Fact]
    public async Task No_flipped_bit_of_a_response_turns_checksums_off()
    {
        var response = await AskAsync(await CaptureRequestAsync());
        foreach (var damaged in FlipEachBit(response[..^Format.Checksummed.Length]))
        {
            Assert.False(await AnswerAsync(damaged) == Format.Plain, damaged);
        }

        Assert.NotEqual(0, _mismatches.Value);
    }

    /// <summary>The transport acts on the reason: it may name another process of the caller, which then stops.</summary>
    [Fact]
    public async Task No_flipped_bit_of_a_refusal_changes_its_reason()
    {
        _refusal = Reason;
        var response = await AskAsync(await CaptureRequestAsync());
        var expected = await AnswerAsync(response);
        Assert.EndsWith($": 412 {Reason}", expected, StringComparison.Ordinal);

        foreach (var damaged in FlipEachBit(response))
        {
            var result = await AnswerAsync(damaged);
            Assert.True(result == expected || !result.Contains(": 412 ", StringComparison.Ordinal), $"{result} from {damaged}");
        }
    }

    string? IPeerStreamServer.WhyNot(PeerStreamHead head)
    {
        _heads.Enqueue(head);
        return _refusal;
    }

    async Task IPeerStreamServer.ServeAsync(PeerStreamHead head, Stream stream, string remote, CancellationToken ended) =>
        await stream.WriteAsync(Encoding.Latin1.GetBytes(Format.Of(stream)), ended);

    private static IEnumerable<string> FlipEachBit(string text) => Enumerable.Range(0, text.Length * 8).Select(bit =>
    {
        var bytes = Encoding.Latin1.GetBytes(text);
        bytes[bit / 8] ^= (byte)(1 << (bit % 8));
        return Encoding.Latin1.GetString(bytes);
    });

    private static async Task<string> ReadHeadAsync(Socket socket)
    {
        var head = "";
        var buffer = new byte[1024];
        while (!head.EndsWith(EndOfHead, StringComparison.Ordinal))
        {
            var count = await socket.ReceiveAsync(buffer).WaitAsync(PatientTestKit.Patience);
            Assert.NotEqual(0, count);
            head += Encoding.Latin1.GetString(buffer, 0, count);
        }

        return head;
    }

    /// <summary>Returns the request that the network sends for a stream.</summary>
    private async Task<string> CaptureRequestAsync()
    {
        var (request, _) = await ConnectAsync("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0" + EndOfHead);
        return request;
    }

    /// <summary>Gives the connecting network a response, and returns the format of its stream or the error.</summary>
    private async Task<string> AnswerAsync(string response)
    {
        var (_, result) = await ConnectAsync(response);
        return result;
    }

    private async Task<(string Request, string Result)> ConnectAsync(string response)
    {
        var connecting = _network.ConnectAsync($"http://{_relay.LocalEndpoint}", _head, CancellationToken.None);
        using var socket = await _relay.AcceptSocketAsync().WaitAsync(PatientTestKit.Patience);
        var request = await ReadHeadAsync(socket);
        await socket.SendAsync(Encoding.Latin1.GetBytes(response));
        socket.Shutdown(SocketShutdown.Send);
        using var ended = new CancellationTokenSource();
        var answering = AnswerVersionRequestAsync(ended.Token);
        try
        {
            await using var stream = await connecting.WaitAsync(PatientTestKit.Patience);
            return (request, Format.Of(stream));
        }
        catch (IOException failure)
        {
            return (request, failure.Message);
        }
        finally
        {
            await ended.CancelAsync();
            await answering.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    /// <summary>After a response that no member gives, the network asks whether the server is an etcd.</summary>
    private async Task AnswerVersionRequestAsync(CancellationToken ended)
    {
        using var socket = await _relay.AcceptSocketAsync(ended);
        await ReadHeadAsync(socket);
        await socket.SendAsync("HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"u8.ToArray(), ended);
    }

    /// <summary>Sends the listening network a request, and returns its response. An accepted stream carries the name of its format.</summary>
    private async Task<string> AskAsync(string request)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, _port);
        await socket.SendAsync(Encoding.Latin1.GetBytes(request));
        var response = "";
        var buffer = new byte[1024];
        while (!response.EndsWith("404 page not found\n", StringComparison.Ordinal))   // only that response keeps the connection open
        {
            var count = await socket.ReceiveAsync(buffer).WaitAsync(PatientTestKit.Patience);
            if (count == 0)
            {
                break;
            }

            response += Encoding.Latin1.GetString(buffer, 0, count);
        }

        return response;
    }

    private static class Format
    {
        public const string Checksummed = "checksummed", Plain = "plain";

        public static string Of(Stream stream) => stream is ChecksummedStream ? Checksummed : Plain;
    }
}
