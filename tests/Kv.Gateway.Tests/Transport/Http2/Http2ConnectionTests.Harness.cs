using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Services;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Gateway.Tests.Http2;

/// <content>The client's frames, and stand-ins for Kestrel and the application.</content>
public sealed partial class Http2ConnectionTests
{
    private static byte[] AnyFrame(Random random)
    {
        var stream = random.Next(12);
        var noise = new byte[random.Next(40)];
        random.NextBytes(noise);
        return random.Next(11) switch
        {
            0 or 1 or 2 => Request((2 * random.Next(40)) + 1, random.Next(100_000)),
            3 => Frame(Data, random.Next(2), stream, "0"u8),
            4 => Frame(Headers, random.Next(256), stream, _post),
            5 => Frame(Headers, 0, (2 * random.Next(40)) + 1, [.. _post, 0x40, 20]),
            6 => Frame(Continuation, random.Next(256), stream, noise),
            7 => Frame(Reset, 0, stream, Number(8)),
            8 => Frame(Settings, 0, 0, [0, 4, .. Number(random.Next(200_000))]),
            9 => Frame(WindowUpdate, 0, stream, Number(random.Next(100_000))),
            _ => Frame((byte)random.Next(12), random.Next(256), stream, noise),
        };
    }

    private static byte[] Request(int id, int answerBytes) =>
        [.. Frame(Headers, EndHeaders, id, _post), .. Frame(Data, EndStream, id, Encoding.ASCII.GetBytes(answerBytes.ToString(CultureInfo.InvariantCulture)))];

    private static byte[] Number(int number)
    {
        var bytes = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        return bytes;
    }

    private static byte[] Frame(byte type, int flags, int stream, params ReadOnlySpan<byte> payload)
    {
        var frame = new byte[9 + payload.Length];
        new FrameHead(payload.Length, (FrameType)type, (FrameFlags)flags, stream).Write(frame);
        payload.CopyTo(frame.AsSpan(9));
        return frame;
    }

    private async Task SendAsync(byte[] bytes) => await _toServer.Writer.WriteAsync(bytes);

    /// <summary>Returns the frames that arrive, up to and including this frame.</summary>
    private async Task<string> UntilAsync(string last)
    {
        var frames = new List<string>();
        while (frames.LastOrDefault() != last)
        {
            frames.Add(await NextAsync() ?? throw new InvalidOperationException($"the connection ended after {string.Join(", ", frames)}"));
        }

        return string.Join(", ", frames);
    }

    private async Task<string> ToEndAsync()
    {
        await _running.WaitAsync(ServiceHost.Patience);
        await _toClient.Writer.CompleteAsync();
        var frames = new List<string>();
        while (await NextAsync() is { } frame)
        {
            frames.Add(frame);
        }

        return string.Join(", ", frames);
    }

    /// <summary>Merges consecutive data frames of one stream.</summary>
    private static string Sum(string frames)
    {
        var sums = new List<string>();
        foreach (var frame in frames.Split(", "))
        {
            var (words, last) = (frame.Split(' '), (sums.LastOrDefault() ?? "").Split(' '));
            if (words[0] == "data" && last[0] == "data" && words[1] == last[1])
            {
                sums[^1] = $"data {words[1]} {int.Parse(words[2], CultureInfo.InvariantCulture) + int.Parse(last[2], CultureInfo.InvariantCulture)}";
            }
            else
            {
                sums.Add(frame);
            }
        }

        return string.Join(", ", sums);
    }

    private async Task<string?> NextAsync()
    {
        while (true)
        {
            var read = await _toClient.Reader.ReadAsync().AsTask().WaitAsync(ServiceHost.Patience);
            if (FrameHead.TryRead(read.Buffer, out var head) && read.Buffer.Length >= 9 + head.Length)
            {
                var payload = read.Buffer.Slice(9, head.Length).ToArray();
                _toClient.Reader.AdvanceTo(read.Buffer.GetPosition(9 + head.Length));
                return Describe(head, payload);
            }

            _toClient.Reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            if (read.IsCompleted)
            {
                return null;
            }
        }
    }

    private static string Describe(FrameHead head, byte[] payload)
    {
        var isLast = ((byte)head.Flags & EndStream) != 0;
        return (byte)head.Type switch
        {
            Data => $"data {head.Stream} {payload.Length}",
            Headers => $"headers {head.Stream}{(isLast ? " end" : "")}",
            Reset => $"reset {head.Stream} {BinaryPrimitives.ReadInt32BigEndian(payload)}",
            Settings => isLast ? "settings ack" : "settings",
            Ping => ((byte)head.Flags & Ack) != 0 ? "ping ack" : "ping",
            GoAway => $"goaway {BinaryPrimitives.ReadInt32BigEndian(payload)} "
                + $"{BinaryPrimitives.ReadInt32BigEndian(payload.AsSpan(4))}"
                + $"{(payload.Length > 8 ? " text " : "")}{Encoding.ASCII.GetString(payload, 8, payload.Length - 8)}",
            WindowUpdate => $"window {head.Stream} +{BinaryPrimitives.ReadInt32BigEndian(payload)}",
            _ => head.ToString(),
        };
    }

    /// <summary>A long answer that records which thread encoded it.</summary>
    private sealed class Zeros(int bytes) : IDeferredData
    {
        public ConcurrentQueue<int> Threads { get; } = [];

        public int Length { get; private set; } = bytes;

        public long HeldBytes => 0;

        public Exception? Failure { get; init; }

        /// <summary>The size of the items, each of which is written into one array.</summary>
        public int ItemBytes { get; init; }

        public void WriteNext(IBufferWriter<byte> output, int enough)
        {
            Threads.Enqueue(Environment.CurrentManagedThreadId);
            var wanted = Math.Max(enough, ItemBytes);
            var part = Failure is null ? Math.Min(wanted, Length) : throw Failure;
            output.GetSpan(part)[..part].Clear();
            output.Advance(part);
            Length -= part;
        }
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class Heart : IConnectionHeartbeatFeature
    {
        private Action? _beat;

        public void OnHeartbeat(Action<object> action, object state) => _beat += () => action(state);

        public void Beat(FakeTimeProvider clock, TimeSpan after)
        {
            clock.Advance(after);
            _beat!();
        }
    }

    private sealed class Closing : IConnectionLifetimeNotificationFeature
    {
        private readonly CancellationTokenSource _requested = new();

        public CancellationToken ConnectionClosedRequested
        {
            get => _requested.Token;
            set => throw new NotSupportedException();
        }

        public void RequestClose() => _requested.Cancel();
    }

    private sealed class Answering : IHttp2Application
    {
        public bool HoldsData { get; set; }

        public TaskCompletionSource HoldsOne { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public List<int> Aborted { get; } = [];

        public Exception? Failure { get; private set; }

        private readonly List<(Stream Stream, int Bytes)> _held = [];

        public Http2Stream Begin(RequestHead head, Http2Connection connection, int stream)
        {
            var begun = new Stream(this, connection, stream);
            connection.Open(begun);
            return begun;
        }

        public void Failed(Exception failure) => Failure = failure;

        /// <summary>Takes what was held.</summary>
        public void Take() => _held.ForEach(static held => held.Stream.Consume(held.Bytes));

        /// <summary>Answers the request whose data was held first.</summary>
        public void Answer(IDeferredData data) => _held[0].Stream.Answer(data);

        public sealed class Stream(Answering application, Http2Connection connection, int id) : Http2Stream(connection, id)
        {
            private string _asked = "";

            public void Consume(int bytes) => Connection.Consume(this, bytes);

            public void Answer(IDeferredData data)
            {
                var answer = new DataWriter();
                answer.Defer(data);
                Output.SendAll(this, [0x88], answer, new byte[] { 0x88 });
                Output.ReleaseRequest();
            }

            public override void Receive(in ReadOnlySequence<byte> data, bool isLast)
            {
                if (application.HoldsData)
                {
                    application._held.Add((this, (int)data.Length));
                    application.HoldsOne.TrySetResult();
                    return;
                }

                Consume((int)data.Length);
                _asked += Encoding.ASCII.GetString(data);
                if (isLast)
                {
                    var answer = new DataWriter();
                    answer.Write(new byte[Math.Min(int.Parse(_asked, CultureInfo.InvariantCulture), 1_000_000)]);
                    Output.SendAll(this, [0x88], answer, new byte[] { 0x88 });
                    Output.ReleaseRequest();
                }
            }

            public override void Abort() => application.Aborted.Add(Id);
        }
    }
}
