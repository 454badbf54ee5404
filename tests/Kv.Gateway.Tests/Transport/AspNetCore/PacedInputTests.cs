using System.Buffers;
using System.IO.Pipelines;
using Kv.Actors.Model;
using Kv.Gateway.AspNetCore;
using Kv.Gateway.Http2;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests.AspNetCore;

public sealed class PacedInputTests
{
    private const byte Data = 0, Headers = 1, Ping = 6, Ack = 1;

    private readonly Pipe _input = new(new PipeOptions(pauseWriterThreshold: 0, minimumSegmentSize: 16));
    private readonly FakeTimeProvider _clock = new();
    private readonly InputDelay _delay;
    private readonly PacedInput _paced;

    public PacedInputTests()
    {
        _delay = new InputDelay(socketBytes: static () => 1000, _clock);
        _paced = new PacedInput(_input.Reader, _delay);
    }

    public static TheoryData<int> Seeds => [.. TestSeeds.Of(20, 2000)];

    [Fact]
    public async Task A_backlog_is_handed_over_a_few_requests_at_a_time()
    {
        byte[] request = [.. Frame(Headers, 0, 1, new byte[30]), .. Frame(Data, 0, 1, Frame(Headers, 0, 1, []))];
        await _input.Writer.WriteAsync((byte[])[.. Http2Connection.Preface, .. Enumerable.Repeat(request, 1000).SelectMany(static bytes => bytes)]);
        var first = await _paced.ReadAsync();
        _paced.AdvanceTo(first.Buffer.End);

        var second = await _paced.ReadAsync();

        Assert.Equal(PacedInput.TurnRequests * request.Length, second.Buffer.Length);
    }

    /// <summary>Kestrel validates the input, so noise must reach it unchanged too.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Input_that_is_cut_and_consumed_anywhere_arrives_unchanged_and_its_acknowledgement_is_found(int seed)
    {
        var random = new Prng((ulong)seed);
        var payload = (await FlushWithPingAsync([]))[FrameHead.Bytes..];
        var frames = Enumerable.Range(0, 200).SelectMany(_ => AnyFrame(random)).ToArray();
        byte[] sent = [.. Http2Connection.Preface, .. frames, .. Frame(Ping, Ack, 0, payload), .. Noise(random, 300)];
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(TimeSpan.FromSeconds(1), _delay.Value);

        List<byte> received = [];
        for (var written = 0; written < sent.Length;)
        {
            var part = sent.AsMemory(written, Math.Min(random.NextInt(1, 1 << random.NextInt(1, 12)), sent.Length - written));
            await _input.Writer.WriteAsync(part);
            written += part.Length;
            var read = await _paced.ReadAsync();
            var consumed = read.Buffer.Slice(0, random.NextInt((int)read.Buffer.Length + 1));
            received.AddRange(consumed.ToArray());
            _paced.AdvanceTo(consumed.End, read.Buffer.End);
        }

        await _input.Writer.CompleteAsync();
        for (var isCompleted = false; !isCompleted;)
        {
            var read = await _paced.ReadAsync();
            received.AddRange(read.Buffer.ToArray());
            isCompleted = read.IsCompleted;
            _paced.AdvanceTo(read.Buffer.End);
        }

        Assert.Equal(sent, received);
        Assert.Equal(TimeSpan.Zero, _delay.Value);
    }

    [Fact]
    public async Task A_ping_follows_the_frames_that_Kestrel_flushes()
    {
        var frame = Frame(Data, 0, 1, [1, 2, 3]);

        var flushed = await FlushWithPingAsync(frame);

        Assert.Equal([.. frame, .. Frame(Ping, 0, 0, flushed[^InputDelay.PayloadBytes..])], flushed);
    }

    private static byte[] AnyFrame(Prng random)
    {
        var type = random.NextBool(0.5) ? Headers : (byte)random.NextInt(10);
        var flags = (byte)random.NextInt(2);
        return Frame(type, flags, 1, type == Ping ? new byte[random.NextInt(7, 10)] : Noise(random, random.NextInt(20)));
    }

    private static byte[] Noise(Prng random, int length)
    {
        var noise = new byte[length];
        random.NextBytes(noise);
        return noise;
    }

    /// <summary>Flushes twice, which must send one ping.</summary>
    private async Task<byte[]> FlushWithPingAsync(byte[] frames)
    {
        while (!_delay.IsPingDue)
        {
            _clock.Advance(InputDelay.Interval);
            _delay.Check(consumedBytes: 0, hasBufferedInput: true);
        }

        var socket = new Pipe();
        var output = new PingingOutput(socket.Writer, _delay);
        await output.WriteAsync(frames);
        await output.FlushAsync();
        var read = await socket.Reader.ReadAsync();
        return read.Buffer.ToArray();
    }
}
