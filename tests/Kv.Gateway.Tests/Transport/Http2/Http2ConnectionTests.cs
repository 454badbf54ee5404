using System.IO.Pipelines;
using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Tests a connection frame by frame. A request's body gives the size of its response.</summary>
[Collection(Alone.Name)]
public sealed partial class Http2ConnectionTests : IAsyncDisposable
{
    private const byte Data = 0, Headers = 1, Reset = 3, Settings = 4, Ping = 6, GoAway = 7, WindowUpdate = 8, Continuation = 9;
    private const byte EndStream = 1, Ack = 1, EndHeaders = 4;
    private const string Begun = "settings, window 0 +2031617, settings ack";
    private static readonly byte[] _preface = [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(Settings, 0, 0)];
    private static readonly byte[] _post = [0x83, 0x86, 0x84];

    private readonly Pipe _toServer = new(new PipeOptions(pauseWriterThreshold: 0)), _toClient;
    private readonly FakeTimeProvider _clock = new();
    private readonly ResponseMemory _memory;
    private readonly Closing _closing = new();
    private readonly Heart _heart = new();
    private readonly Answering _application = new();
    private readonly DefaultConnectionContext _connection;
    private readonly Http2Connection _server;
    private readonly Task _running;

    public Http2ConnectionTests()
        : this(unreadBytes: 0, memoryBytes: 500_000)
    {
    }

    /// <param name="unreadBytes">Bytes that the network buffers before the client reads; 0 for unlimited.</param>
    /// <param name="memoryBytes">What may wait in all.</param>
    /// <param name="maxStreams">Requests that may be open.</param>
    private Http2ConnectionTests(long unreadBytes, long memoryBytes, uint maxStreams = 3)
    {
        _memory = new FakeResponseMemory(() => memoryBytes);
        _toClient = new Pipe(new PipeOptions(pauseWriterThreshold: unreadBytes, resumeWriterThreshold: unreadBytes / 2));
        _connection = new DefaultConnectionContext("test", new Duplex(_toServer.Reader, _toClient.Writer), new Duplex(_toClient.Reader, _toServer.Writer));
        _connection.Features.Set<IConnectionLifetimeNotificationFeature>(_closing);
        _connection.Features.Set<IConnectionHeartbeatFeature>(_heart);
        var limits = new Http2ConnectionLimits(maxStreams, TimeSpan.FromSeconds(5), TimeSpan.FromHours(2), TimeSpan.FromSeconds(20), _memory);
        _server = new Http2Connection(_connection, _application, limits, _clock);
        _running = _server.RunAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _toServer.Writer.CompleteAsync();
        await _running.WaitAsync(ServiceHost.Patience);
        await _connection.DisposeAsync();
    }

    [Fact]
    public async Task Frames_may_be_cut_anywhere()
    {
        byte[] sent =
        [
            .. _preface, .. Frame(Headers, 0, 1, [0x83, 0x86]), .. Frame(Continuation, EndHeaders, 1, [0x84]),
            .. Frame(Data, 0, 1, "1"u8), .. Frame(Data, EndStream, 1, "0"u8),
            .. Frame(Headers, EndHeaders | 8, 3, [2, .. _post, 0, 0]), .. Frame(Data, EndStream | 8, 3, [1, (byte)'7', 0]), .. Frame(Ping, 0, 0, new byte[8]),
        ];
        for (var cut = 1; cut < sent.Length; cut += 3)
        {
            await using var other = new Http2ConnectionTests();
            await other.SendAsync(sent[..cut]);
            await other.SendAsync(sent[cut..]);
            var frames = await other.UntilAsync("ping ack");
            Assert.EndsWith(
                "headers 1, data 1 10, headers 1 end, headers 3, data 3 7, headers 3 end, ping ack",
                frames.Replace("settings ack, ", "", StringComparison.Ordinal), StringComparison.Ordinal);
        }
    }

    /// <summary>Malformed frames, and the code of the GOAWAY that answers each.</summary>
    [Theory]
    [InlineData("0000040300000000" + "0100000000", 1)]      // RST_STREAM for a stream that was never opened
    [InlineData("000000000100000001", 1)]                   // DATA of such
    [InlineData("000001010400000002" + "83", 1)]            // a request with an even number
    [InlineData("000001090400000001" + "83", 1)]            // CONTINUATION without HEADERS
    [InlineData("000001010000000001" + "83" + "000000000100000001", 1)]     // DATA within a head
    [InlineData("000001010c00000001" + "09", 1)]            // more padding than frame
    [InlineData("000001050000000001" + "00", 1)]            // PUSH_PROMISE
    [InlineData("004001000000000001", 6)]                   // a frame longer than allowed
    [InlineData("000001060000000000" + "00", 6)]            // a short PING
    [InlineData("000003040000000000" + "000400", 6)]        // half a setting
    [InlineData("000006040000000000" + "0004ffffffff", 3)]  // an invalid window size
    [InlineData("000004080000000000" + "00000000", 1)]      // a window increment of zero
    [InlineData("000004080000000000" + "7fffffff", 3)]      // a window beyond the largest
    [InlineData("000001010400000001" + "80", 9)]            // no HPACK
    [InlineData("000001010400000001" + "40", 9)]            // a field that never ends
    public async Task A_protocol_error_ends_the_connection_with_its_code(string hex, int code)
    {
        await SendAsync([.. _preface, .. Convert.FromHexString(hex)]);
        Assert.EndsWith($" {code}", (await ToEndAsync()).Split(" text ")[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_connection_must_begin_with_settings()
    {
        await SendAsync([.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(Ping, 0, 0, new byte[8])]);
        Assert.Contains("goaway 0 1", await ToEndAsync(), StringComparison.Ordinal);
    }

    /// <summary>RFC 9113, sections 5.2.1, 6.9.1 and 6.9.2.</summary>
    [Fact]
    public async Task An_answer_waits_for_its_windows_and_a_short_one_does_not_wait_behind_it()
    {
        await SendAsync([.. _preface, .. Request(1, 100_000)]);
        Assert.Equal($"{Begun}, headers 1, data 1 65535", Sum(await UntilAsync("data 1 16383")));
        await SendAsync(Frame(WindowUpdate, 0, 0, Number(1_000)));                         // the connection's alone
        await SendAsync([.. Request(3, 10)]);
        Assert.Equal("headers 3, data 3 10, headers 3 end", await UntilAsync("headers 3 end"));
        await SendAsync(Frame(WindowUpdate, 0, 1, Number(500)));
        Assert.Equal("data 1 500", await UntilAsync("data 1 500"));
        await SendAsync([.. Frame(WindowUpdate, 0, 0, Number(1_000_000)), .. Frame(Settings, 0, 0, [0, 4, .. Number(200_000)])]);
        Assert.Equal("settings ack, data 1 33965, headers 1 end", Sum(await UntilAsync("headers 1 end")));
    }

    [Fact]
    public async Task Long_answers_take_turns()
    {
        await SendAsync(
            [
                .. _preface, .. Frame(WindowUpdate, 0, 0, Number(1_000_000)), .. Frame(Settings, 0, 0, [0, 4, .. Number(1_000_000)]),
                .. Request(1, 100_000), .. Request(3, 100_000),
            ]);
        var frames = (await UntilAsync("headers 3 end")).Split(", ").Where(static frame => frame.StartsWith("data", StringComparison.Ordinal)).ToList();
        Assert.Equal("data 1 16384, data 3 16384, data 1 16384, data 3 16384", string.Join(", ", frames.Take(4)));
    }

    [Theory]
    [InlineData(5_000_000, 100_000, 250_000)]
    [InlineData(50_000_000, 1_000_000, 1_100_000)]
    public async Task The_sent_bytes_of_a_large_item_are_freed_unless_memory_is_plentiful(int memoryBytes, int leastHeld, int mostHeld)
    {
        const int ItemBytes = 1_000_000, WindowBytes = 900_000;
        await using var server = new Http2ConnectionTests(unreadBytes: 0, memoryBytes);
        server._application.HoldsData = true;
        byte[] windows = [.. Frame(WindowUpdate, 0, 0, Number(ItemBytes)), .. Frame(Settings, 0, 0, [0, 4, .. Number(WindowBytes)])];
        await server.SendAsync([.. _preface, .. windows, .. Request(1, 0)]);
        await server._application.HoldsOne.Task.WaitAsync(ServiceHost.Patience);

        server._application.Answer(new Zeros(ItemBytes) { ItemBytes = ItemBytes });

        await server.UntilAsync($"data 1 {WindowBytes % FrameHead.MaxPayload}");
        Assert.InRange(server._memory.Held, leastHeld, mostHeld);
    }

    /// <summary>RFC 9113, sections 5.2.2 and 6.9.1.</summary>
    [Fact]
    public async Task A_client_can_send_more_only_as_its_data_is_consumed()
    {
        _application.HoldsData = true;
        await SendAsync([.. _preface, .. Frame(Headers, EndHeaders, 1, _post)]);
        for (var i = 0; i < 2; i++)
        {
            await SendAsync(Frame(Data, 0, 1, new byte[16_384]));
        }

        await SendAsync(Frame(Ping, 0, 0, new byte[8]));
        Assert.DoesNotContain("window 1", await UntilAsync("ping ack"), StringComparison.Ordinal);
        _application.Take();
        await SendAsync(Frame(Ping, 0, 0, new byte[8]));
        Assert.Equal("window 1 +491521, ping ack", await UntilAsync("ping ack"));      // the window has grown to 512 KiB
        for (var i = 0; i < 33; i++)
        {
            await SendAsync(Frame(Data, 0, 1, new byte[16_384]));
        }

        Assert.Contains("goaway 1 3", await ToEndAsync(), StringComparison.Ordinal);
    }

    /// <summary>RFC 9113, section 5.1.2.</summary>
    [Fact]
    public async Task An_excess_request_is_refused_and_a_reset_request_counts_until_its_handler_ends()
    {
        await SendAsync([.. _preface, .. Open(1), .. Open(3), .. Open(5), .. Open(7)]);
        Assert.Contains("reset 7 7", await UntilAsync("reset 7 7"), StringComparison.Ordinal);
        for (var id = 1; id <= 5; id += 2)
        {
            await SendAsync([.. Frame(Reset, 0, id, Number(8)), .. Open(id + 8)]);        // 9, 11, 13: as many again, which nobody has left
        }

        await SendAsync([.. Frame(Reset, 0, 9, Number(8)), .. Open(15), .. Frame(Ping, 0, 0, new byte[8])]);
        Assert.Equal("reset 15 7, ping ack", await UntilAsync("ping ack"));
        Assert.Equal("1 3 5 9", string.Join(' ', _application.Aborted.Order()));

        static byte[] Open(int id) => Frame(Headers, EndHeaders, id, _post);
    }

    [Fact]
    public async Task Pings_without_a_request_cause_a_GOAWAY_after_the_last_answer()
    {
        await SendAsync(_preface);
        for (var i = 0; i < 4; i++)
        {
            await SendAsync(Frame(Ping, 0, 0, new byte[8]));
        }

        Assert.Equal($"{Begun}, ping ack, ping ack, ping ack, ping ack, goaway 0 11 text too_many_pings", await ToEndAsync());
    }

    [Fact]
    public async Task Pings_between_answers_are_accepted()
    {
        await SendAsync(_preface);
        for (var i = 0; i < 20; i++)
        {
            await SendAsync([.. Request(1 + (2 * i), 10), .. Frame(Ping, 0, 0, new byte[8])]);
            Assert.EndsWith("ping ack", await UntilAsync("ping ack"), StringComparison.Ordinal);
        }

        await SendAsync(Request(101, 500_000));
        await UntilAsync("data 101 16183");                  // the connection's window is used up
        for (var i = 0; i < 20; i++)
        {
            // As .NET's client does.
            await SendAsync([.. Frame(WindowUpdate, 0, 101, Number(1_000)), .. Frame(WindowUpdate, 0, 0, Number(1_000)), .. Frame(Ping, 0, 0, new byte[8])]);
            Assert.Contains("data 101 1000", await UntilAsync("data 101 1000"), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_bandwidth_probe_is_answered_once_enough_data_was_sent()
    {
        await SendAsync([.. _preface, .. Frame(Ping, 0, 0, BandwidthProbe.Payload), .. Request(1, BandwidthProbe.EnoughBytes - 1)]);
        Assert.DoesNotContain("ping", await UntilAsync("headers 1 end"), StringComparison.Ordinal);

        await SendAsync(Request(3, 1));
        Assert.Equal("headers 3, data 3 1, ping ack, headers 3 end", await UntilAsync("headers 3 end"));
    }

    [Fact]
    public async Task A_bandwidth_probe_is_answered_at_once_during_a_large_response()
    {
        await SendAsync([.. _preface, .. Request(1, 500_000)]);
        await UntilAsync("data 1 16383");                      // the window is used up

        await SendAsync(Frame(Ping, 0, 0, BandwidthProbe.Payload));

        Assert.Equal("ping ack", await NextAsync());
    }

    [Fact]
    public async Task Each_bandwidth_probe_is_answered_within_a_second()
    {
        var probe = Frame(Ping, 0, 0, BandwidthProbe.Payload);
        await SendAsync([.. _preface, .. probe, .. probe, .. Request(1, 10)]);
        Assert.Equal($"{Begun}, ping ack, headers 1, data 1 10, headers 1 end", await UntilAsync("headers 1 end"));

        _heart.Beat(_clock, TimeSpan.FromSeconds(1));

        Assert.Equal("ping ack", await NextAsync());
    }

    /// <summary>RFC 9113, section 6.8.</summary>
    [Fact]
    public async Task After_GOAWAY_the_connection_ends_with_its_last_request()
    {
        await SendAsync([.. _preface, .. Frame(Headers, EndHeaders, 1, _post), .. Frame(Headers, EndHeaders, 3, _post), .. Frame(Ping, 0, 0, new byte[8])]);
        await UntilAsync("ping ack");
        _closing.RequestClose();
        Assert.Equal("goaway 2147483647 0", await UntilAsync("goaway 2147483647 0"));     // any request, for now
        await SendAsync(Frame(Data, EndStream, 1, "5"u8));
        await UntilAsync("headers 1 end");
        Assert.False(_running.IsCompleted);
        await SendAsync(Frame(Data, EndStream, 3, "5"u8));
        Assert.Equal("headers 3, data 3 5, headers 3 end, goaway 3 0", await ToEndAsync());     // which of them were served
    }

    [Fact]
    public async Task A_client_that_goes_away_ends_its_requests()
    {
        await SendAsync([.. _preface, .. Frame(Headers, EndHeaders, 1, _post), .. Frame(Headers, EndHeaders, 3, _post)]);
        await _toServer.Writer.CompleteAsync();
        await _running.WaitAsync(ServiceHost.Patience);
        Assert.Equal([1, 3], _application.Aborted.Order());
    }

    /// <summary>RFC 9113, section 5.4.2.</summary>
    [Fact]
    public async Task An_unexpected_failure_ends_only_its_own_request()
    {
        await SendAsync(
            [
                .. _preface, .. Frame(Headers, EndHeaders, 1, _post), .. Frame(Headers, EndHeaders, 3, _post),
                .. Frame(Data, EndStream, 3, "no number"u8), .. Frame(Data, EndStream, 1, "5"u8),
            ]);
        Assert.Equal(
            $"{Begun}, reset 3 2, headers 1, data 1 5, headers 1 end",
            (await UntilAsync("headers 1 end")).Replace("settings ack, settings ack", "settings ack", StringComparison.Ordinal));
        Assert.IsType<FormatException>(_application.Failure);
    }

    [Fact]
    public async Task A_stream_window_beyond_the_largest_ends_the_connection_with_its_code()
    {
        await SendAsync(
            [
                .. _preface, .. Frame(Headers, EndHeaders, 1, _post), .. Frame(WindowUpdate, 0, 1, Number(int.MaxValue - 65_535)),
                .. Frame(Settings, 0, 0, [0, 4, .. Number(70_000)]),
            ]);
        Assert.EndsWith("goaway 1 3 text malformed frame", await ToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Cancelled_answers_are_released_while_the_window_is_closed()
    {
        await SendAsync([.. _preface, .. Frame(Settings, 0, 0, [0, 4, .. Number(1_000_000)]), .. Request(1, 70_000)]);
        await UntilAsync("data 1 16383");                    // the connection's window is closed, the stream's is not
        for (var id = 3; id < 2_000; id += 2)
        {
            await SendAsync([.. Request(id, 1_000), .. Frame(Reset, 0, id, Number(8))]);
        }

        await SendAsync(Frame(Ping, 0, 0, new byte[8]));
        await UntilAsync("ping ack");
        Assert.Equal(1, _server.Output.WaitingStreams);
    }

    [Fact]
    public async Task A_connection_is_closed_if_there_is_no_memory_to_encode_its_response()
    {
        _application.HoldsData = true;
        await SendAsync([.. _preface, .. Request(1, 1)]);
        await _application.HoldsOne.Task;

        _application.Answer(new Zeros(100_000) { Failure = new InsufficientMemoryException() });

        await Eventually.HoldsAsync(() => _connection.ConnectionClosed.IsCancellationRequested);
    }

    [Theory]
    [InlineData(typeof(IOException))]
    [InlineData(typeof(ArgumentException))]
    public async Task A_connection_is_closed_if_its_response_cannot_be_encoded(Type failure)
    {
        _application.HoldsData = true;
        await SendAsync([.. _preface, .. Request(1, 1)]);
        await _application.HoldsOne.Task;

        _application.Answer(new Zeros(100_000) { Failure = (Exception)Activator.CreateInstance(failure)! });

        await Eventually.HoldsAsync(() => _connection.ConnectionClosed.IsCancellationRequested);
    }

    [Fact]
    public async Task A_long_field_in_many_pieces_is_read_a_few_times_only()
    {
        const int Bytes = 4 * 1024 * 1024;
        await using var roomy = new Http2ConnectionTests(unreadBytes: 0, memoryBytes: 2 * Bytes);
        await roomy.SendAsync([.. _preface, .. Frame(Headers, 0, 1, [0, .. RawHttp2.Integer(0, 7, Bytes)])]);
        var piece = Enumerable.Repeat((byte)'a', 16_384).ToArray();
        for (var sent = 0; sent < Bytes; sent += piece.Length)
        {
            await roomy.SendAsync(Frame(Continuation, 0, 1, piece));
        }

        var before = GC.GetTotalAllocatedBytes();
        await roomy.SendAsync([.. Frame(Continuation, 0, 1, 100), .. Enumerable.Repeat(Frame(Continuation, 0, 1), 1_000).SelectMany(static frame => frame)]);
        await roomy.SendAsync(Frame(Continuation, EndHeaders, 1));
        Assert.EndsWith(" 9 text a header block that cannot be read", await roomy.ToEndAsync(), StringComparison.Ordinal);
        var allocated = GC.GetTotalAllocatedBytes() - before;
        Assert.True(allocated < 50L * Bytes, $"{allocated} bytes for a thousand empty frames");
    }

    [Fact]
    public async Task Settings_that_change_thousands_of_windows_again_and_again_end_the_connection()
    {
        const int Streams = 2_000, Changes = 6_000;
        await using var busy = new Http2ConnectionTests(unreadBytes: 0, memoryBytes: 500_000, maxStreams: Streams);
        await busy.SendAsync([.. _preface, .. Enumerable.Range(0, Streams).SelectMany(static i => Frame(Headers, EndHeaders, (2 * i) + 1, _post))]);
        await busy.SendAsync([.. Enumerable.Range(0, Changes).SelectMany(static i => Frame(Settings, 0, 0, [0, 4, .. Number(65_535 + (i % 2))]))]);
        Assert.EndsWith(" 11 text too many settings", await busy.ToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_field_that_does_not_end_counts_as_memory()
    {
        await SendAsync([.. _preface, .. Frame(Headers, 0, 1, [0, .. RawHttp2.Integer(0, 7, 4_000_000)])]);
        for (var i = 0; i < 50; i++)
        {
            await SendAsync(Frame(Continuation, 0, 1, new byte[10_000]));
        }

        Assert.EndsWith(" 11 text a header field that does not end, while memory is short", await ToEndAsync(), StringComparison.Ordinal);
        await _running.WaitAsync(ServiceHost.Patience);
        Assert.Equal(0, _memory.Held);
    }

    [Fact]
    public async Task A_client_that_reads_no_answer_is_asked_for_no_further_request()
    {
        await using var slow = new Http2ConnectionTests(unreadBytes: 64 * 1024, memoryBytes: 500_000);
        await slow.SendAsync([.. _preface, .. Frame(WindowUpdate, 0, 0, Number(1_000_000_000))]);
        for (var id = 1; id < 120_000; id += 2)
        {
            await slow.SendAsync(Request(id, 30));
        }

        Assert.True(slow._server.Output.ReadyBytes < 2 * 1024 * 1024, $"{slow._server.Output.ReadyBytes} bytes are ready for a client that does not read");
        await slow.SendAsync(Frame(Ping, 0, 0, new byte[8]));
        await slow.UntilAsync("ping ack");                   // it goes on once the client reads
    }

    [Fact]
    public async Task Pending_output_is_counted_until_it_is_read_or_abandoned()
    {
        await SendAsync([.. _preface, .. Request(1, 300_000), .. Request(3, 300_000)]);
        await UntilAsync("data 3 16383");                    // the connection's window is closed
        const int ArrayBytes = 5 * 64 * 1024;                  // of each response; none of them is sent whole yet
        Assert.Equal((2 * (ArrayBytes + ResponseMemory.StreamBytes), true), (_memory.Held, _server.Memory.IsBehind));
        await SendAsync([.. Frame(Reset, 0, 1, Number(8)), .. Frame(Ping, 0, 0, new byte[8])]);
        await UntilAsync("ping ack");
        Assert.False(_server.Memory.IsBehind);
        await _toServer.Writer.CompleteAsync();
        await _running.WaitAsync(ServiceHost.Patience);
        Assert.Equal(0, _memory.Held);
    }

    [Fact]
    public async Task A_client_that_reads_nothing_while_memory_is_short_is_disconnected()
    {
        await SendAsync([.. _preface, .. Request(1, 300_000), .. Request(3, 300_000)]);
        await UntilAsync("data 3 16383");
        _heart.Beat(_clock, TimeSpan.FromHours(1));            // it has only now fallen behind
        _heart.Beat(_clock, TimeSpan.FromSeconds(29));
        Assert.False(_connection.ConnectionClosed.IsCancellationRequested);
        _heart.Beat(_clock, TimeSpan.FromSeconds(2));
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(ServiceHost.Patience, _connection.ConnectionClosed));
    }

    /// <summary>Regression: two hundred thousand unread one-line pages used half a gigabyte, but counted as sixteen megabytes.</summary>
    [Fact]
    public async Task Short_pending_answers_count_with_the_overhead_of_their_streams()
    {
        const int Streams = 1_000;
        await using var server = new Http2ConnectionTests(unreadBytes: 0, memoryBytes: 500_000, maxStreams: Streams);
        await server.SendAsync([.. _preface, .. Frame(Settings, 0, 0, [0, 4, .. Number(0)])]);
        await server.SendAsync([.. Enumerable.Range(0, Streams).SelectMany(static i => Request((2 * i) + 1, 10)), .. Frame(Ping, 0, 0, new byte[8])]);
        await server.UntilAsync("ping ack");
        Assert.True(server._server.Memory.IsBehind, $"{Streams} streams count as {server._memory.Held} bytes");
    }

    [Fact]
    public async Task A_client_that_is_behind_can_have_a_thousand_requests_wait()
    {
        await using var server = new Http2ConnectionTests(unreadBytes: 0, memoryBytes: 500_000, maxStreams: 10_000);
        await server.SendAsync([.. _preface, .. Request(1, 600_000)]);
        await server.UntilAsync("data 1 16383");             // the connection's window is closed
        server._application.HoldsData = true;
        await server.SendAsync([.. Enumerable.Range(1, 1_500).SelectMany(static i => Request((2 * i) + 1, 10)), .. Frame(Ping, 0, 0, new byte[8])]);
        var frames = await server.UntilAsync("ping ack");
        Assert.Equal(
            500, frames.Split(", ")
                .Count(static frame => frame.StartsWith("reset ", StringComparison.Ordinal) && frame.EndsWith(" 11", StringComparison.Ordinal)));
    }

    /// <summary>Regression: a client that read one byte every 20 s could hold gigabytes indefinitely.</summary>
    [Fact]
    public async Task A_client_that_reads_a_byte_now_and_then_while_memory_is_short_is_disconnected()
    {
        await SendAsync([.. _preface, .. Request(1, 300_000), .. Request(3, 300_000)]);
        await UntilAsync("data 3 16383");                    // the connection's window is closed
        for (var i = 0; i < 3; i++)
        {
            _heart.Beat(_clock, TimeSpan.FromSeconds(20));
            await SendAsync(Frame(WindowUpdate, 0, 0, Number(1)));
            Assert.EndsWith(" 1", await NextAsync(), StringComparison.Ordinal);
        }

        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(ServiceHost.Patience, _connection.ConnectionClosed));
    }

    [Fact]
    public async Task A_silent_client_is_pinged_and_disconnected_when_it_does_not_answer()
    {
        await SendAsync(_preface);
        await UntilAsync("settings ack");
        _heart.Beat(_clock, TimeSpan.FromHours(2));
        await UntilAsync("ping");
        await SendAsync(Frame(Ping, Ack, 0, new byte[8]));
        await SendAsync(Frame(Ping, 0, 0, new byte[8]));
        await UntilAsync("ping ack");
        _heart.Beat(_clock, TimeSpan.FromSeconds(21));
        Assert.False(_connection.ConnectionClosed.IsCancellationRequested);
        _heart.Beat(_clock, TimeSpan.FromHours(2));
        await UntilAsync("ping");
        _heart.Beat(_clock, TimeSpan.FromSeconds(21));
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(ServiceHost.Patience, _connection.ConnectionClosed));
    }

    [Fact]
    public async Task A_client_whose_input_is_not_read_for_lack_of_memory_is_pinged_so_that_its_departure_shows()
    {
        await SendAsync(_preface);
        await UntilAsync("settings ack");
        _server.Memory.Hold(600_000, HeldFor.Running);

        _heart.Beat(_clock, TimeSpan.FromSeconds(1));
        _server.Memory.Hold(-600_000, HeldFor.Running);
        _heart.Beat(_clock, TimeSpan.FromSeconds(1));
        await SendAsync(Frame(Ping, 0, 0, new byte[8]));
        _clock.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("ping, ping ack", await UntilAsync("ping ack"));
    }

    [Fact]
    public async Task An_actor_thread_that_answers_does_not_send_megabytes_itself()
    {
        _application.HoldsData = true;
        await SendAsync(
            [
                .. _preface, .. Frame(Settings, 0, 0, [0, 4, .. Number(int.MaxValue)]),
                .. Frame(WindowUpdate, 0, 0, Number(1_000_000_000)), .. Frame(Ping, 0, 0, new byte[8]),
            ]);
        await SendAsync(Request(1, 0));
        await UntilAsync("ping ack");
        await _application.HoldsOne.Task.WaitAsync(ServiceHost.Patience);
        var answer = new Zeros(5_000_000);
        var actor = new Thread(() => _application.Answer(answer));
        actor.Start();
        while (await NextAsync() != "headers 1 end")
        {
        }

        Assert.InRange(answer.Threads.Count(thread => thread == actor.ManagedThreadId), 0, 5);
    }

    [Fact]
    public async Task Arbitrary_client_input_leaks_nothing()
    {
        var seed = TestSeeds.First;
        var random = new Random(seed);
        for (var round = 0; round < 1_000; round++)
        {
            await using var server = new Http2ConnectionTests(unreadBytes: 0, memoryBytes: 500_000);
            byte[] frames = [.. _preface, .. Enumerable.Range(0, random.Next(1, 60)).SelectMany(_ => AnyFrame(random))];
            if (random.Next(3) == 0)
            {
                frames[random.Next(_preface.Length, frames.Length)] ^= (byte)(1 << random.Next(8));
            }

            await server.SendAsync(frames[..random.Next(_preface.Length, frames.Length + 1)]);
            await server._toServer.Writer.CompleteAsync();
            var ended = await Task.WhenAny(server._running, Task.Delay(ServiceHost.Patience)) == server._running;
            Assert.True(
                ended && server._running.IsCompletedSuccessfully && server._memory.Held == 0 && server._server.Output.WaitingStreams == 0,
                $"seed {seed}, round {round}: ended {ended}, {server._memory.Held} bytes held, {server._server.Output.WaitingStreams} streams wait; "
                    + $"{server._running.Exception}");
        }
    }
}
