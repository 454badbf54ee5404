using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Services;

namespace Kv.Gateway.Tests.Http2;

/// <summary>An HTTP/2 connection that sends arbitrary header blocks, unlike client libraries, and formats each response as one line.</summary>
/// <remarks><code>
///  200 0                  :status and grpc-status
///  400 13 num values of … with grpc-message
///  reset 1                the stream was reset with that code
///  goaway 1               the connection was ended with that code
/// </code></remarks>
internal sealed class RawHttp2 : IDisposable
{
    private const byte Data = 0, Headers = 1, Reset = 3, Settings = 4, Ping = 6, GoAway = 7, Continuation = 9;
    private const byte EndStream = 1, EndHeaders = 4;
    private readonly TcpClient _client = new() { NoDelay = true };
    private readonly HpackDecoder _answers = new();
    private readonly CancellationTokenSource _patience = new(ServiceHost.Patience);
    private int _last = -1;

    private Stream Stream { get; set; } = Stream.Null;

    /// <summary>Connects, with TLS if a client certificate is given.</summary>
    /// <param name="endpoint">HOST:PORT.</param>
    /// <param name="certificate">The client's.</param>
    /// <param name="first">Sent in place of the client's preface and settings.</param>
    public static async Task<RawHttp2> ConnectAsync(string endpoint, X509Certificate2? certificate = null, byte[]? first = null)
    {
        var raw = new RawHttp2();
        var colon = endpoint.LastIndexOf(':');
        await raw._client.ConnectAsync(endpoint[..colon], int.Parse(endpoint[(colon + 1)..], System.Globalization.CultureInfo.InvariantCulture));
        raw.Stream = raw._client.GetStream();
        if (certificate is not null)
        {
            var secure = new SslStream(raw.Stream, leaveInnerStreamOpen: false, static (_, server, _, _) => server is not null);
            raw.Stream = secure;
            await secure.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "localhost",
                ClientCertificates = [certificate],
                ApplicationProtocols = [SslApplicationProtocol.Http2],
            });
        }

        await raw.Stream.WriteAsync(first ?? [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(Settings, 0, 0, [])]);
        return raw;
    }

    /// <summary>Calls KV/Range, or whatever the block says, for a key; the block goes out in frames of at most <paramref name="frameBytes"/>.</summary>
    public async Task<string> CallAsync(byte[] block, int frameBytes = 16_384, int leastStream = 1)
    {
        _last = int.Max(_last + 2, leastStream);
        using var sent = new MemoryStream();
        for (var from = 0; from == 0 || from < block.Length; from += frameBytes)
        {
            var part = block.AsSpan(from, Math.Min(frameBytes, block.Length - from)).ToArray();
            sent.Write(Frame(from == 0 ? Headers : Continuation, from + part.Length == block.Length ? EndHeaders : (byte)0, _last, part));
        }

        sent.Write(Frame(Data, EndStream, _last, [0, 0, 0, 0, 3, 10, 1, (byte)'a']));
        await Stream.WriteAsync(sent.ToArray(), _patience.Token);
        return await AnswerAsync();
    }

    /// <summary>Sends frames and returns their effect: <c>reset 1 5</c>, <c>goaway 1</c>, both in a row, or nothing.</summary>
    /// <remarks>The server sends the reset or GOAWAY for a frame before it answers the following ping.</remarks>
    public async Task<string> SendAsync(byte[] frames)
    {
        await Stream.WriteAsync((byte[])[.. frames, .. Frame(Ping, 0, 0, new byte[8])], _patience.Token);
        var ended = new List<string>();
        while (true)
        {
            var (type, flags, stream, payload) = await ReadAsync();
            if (type == GoAway)
            {
                ended.Add($"goaway {BinaryPrimitives.ReadInt32BigEndian(payload.AsSpan(4))}");
            }
            else if (type == Reset)
            {
                ended.Add($"reset {stream} {BinaryPrimitives.ReadInt32BigEndian(payload)}");
            }
            else if (type == Headers)
            {
                ReadFields(payload, []);                       // later responses may refer to the fields that this one adds to HPACK's table
            }

            if (type == GoAway || (type == Ping && flags != 0))
            {
                return string.Join(", ", ended);
            }
        }
    }

    /// <summary>Sends frames and reads until the first data of an answer.</summary>
    public async Task BeginAsync(byte[] frames)
    {
        await Stream.WriteAsync(frames, _patience.Token);
        while ((await ReadAsync()).Type != Data)
        {
        }
    }

    /// <summary>Starts a streaming call with a short message, and reads until its first response. The request stays open.</summary>
    public async Task OpenAsync(string path, byte[] message)
    {
        _last += 2;
        byte[] block =
        [
            .. Field(":method", "POST"), .. Field(":scheme", "http"), .. Field(":path", path), .. Field(":authority", "localhost"),
            .. Field("content-type", "application/grpc"), .. Field("te", "trailers"),
        ];
        await WriteAsync([.. Frame(Headers, EndHeaders, _last, block), .. Frame(Data, 0, _last, [0, 0, 0, 0, checked((byte)message.Length), .. message])]);
        for (var frame = await ReadAsync(); frame.Type != Data; frame = await ReadAsync())
        {
            ReadFields(frame.Type == Headers ? frame.Payload : [], []);
        }
    }

    /// <summary>Reads until the open call ends, also past the GOAWAY of a server that stops.</summary>
    public async Task<string> EndAsync()
    {
        var answer = await AnswerAsync();
        return answer == "goaway 0" ? await EndAsync() : answer;
    }

    /// <summary>Whether the server has closed the connection, once all that it sent was read.</summary>
    public async Task<bool> IsClosedAsync()
    {
        try
        {
            return await Stream.ReadAsync(new byte[1], _patience.Token) == 0;
        }
        catch (IOException)
        {
            return true;
        }
    }

    /// <summary>Encodes a literal field, with or without indexing.</summary>
    public static byte[] Field(string name, ReadOnlySpan<byte> value, bool isIndexed = false) =>
        [isIndexed ? (byte)0x40 : (byte)0, .. Text(Encoding.Latin1.GetBytes(name)), .. Text(value)];

    public static byte[] Field(string name, string value, bool isIndexed = false) => Field(name, Encoding.UTF8.GetBytes(value), isIndexed);

    /// <summary>Encodes an integer with a prefix of the given number of bits.</summary>
    public static byte[] Integer(int pattern, int bits, int number)
    {
        var all = (1 << bits) - 1;
        if (number < all)
        {
            return [(byte)(pattern | number)];
        }

        var bytes = new List<byte> { (byte)(pattern | all) };
        for (number -= all; number >= 0x80; number >>= 7)
        {
            bytes.Add((byte)(number | 0x80));
        }

        return [.. bytes, (byte)number];
    }

    public void Dispose()
    {
        _client.Dispose();
        _patience.Dispose();
    }

    private static byte[] Text(ReadOnlySpan<byte> text) => [.. Integer(0, 7, text.Length), .. text];

    /// <summary>A frame as it is sent.</summary>
    public static byte[] Frame(byte type, byte flags, int stream, byte[] payload)
    {
        var head = new byte[9];
        BinaryPrimitives.WriteInt32BigEndian(head, payload.Length << 8);
        (head[3], head[4]) = (type, flags);
        BinaryPrimitives.WriteInt32BigEndian(head.AsSpan(5), stream);
        return [.. head, .. payload];
    }

    private async Task<string> AnswerAsync()
    {
        var found = new Dictionary<string, string>();
        while (true)
        {
            var (type, flags, stream, payload) = await ReadAsync();
            var isEnd = (flags & EndStream) != 0;
            if (type == GoAway)
            {
                return $"goaway {BinaryPrimitives.ReadInt32BigEndian(payload.AsSpan(4))}";
            }

            if (type == Settings && !isEnd)
            {
                await Stream.WriteAsync(Frame(Settings, 1, 0, []), _patience.Token);
            }

            if (type == Headers)
            {
                ReadFields(payload, stream == _last ? found : []);
            }

            if (stream == _last && type == Reset)
            {
                return $"reset {BinaryPrimitives.ReadInt32BigEndian(payload)}";
            }

            if (stream == _last && type is Headers or Data && isEnd)
            {
                return string.Join(' ', new[] { ":status", "grpc-status", "grpc-message" }.Where(found.ContainsKey).Select(name => found[name])).TrimEnd();
            }
        }
    }

    /// <summary>Sends bytes as they are.</summary>
    public Task WriteAsync(byte[] bytes) => Stream.WriteAsync(bytes, _patience.Token).AsTask();

    /// <summary>Reads a frame, and tells its type and flags.</summary>
    public async Task<(byte Type, byte Flags)> ReadHeadAsync() => await ReadAsync() is var (type, flags, _, _) ? (type, flags) : default;

    /// <summary>Reads a frame.</summary>
    public async Task<(byte Type, byte Flags, int Stream, byte[] Payload)> ReadAsync()
    {
        var head = new byte[9];
        await Stream.ReadExactlyAsync(head, _patience.Token);
        var payload = new byte[BinaryPrimitives.ReadInt32BigEndian(head) >>> 8];
        await Stream.ReadExactlyAsync(payload, _patience.Token);
        return (head[3], head[4], BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(5)), payload);
    }

    private void ReadFields(ReadOnlySpan<byte> block, Dictionary<string, string> found)
    {
        while (_answers.Read(ref block, out var field) == HpackRead.Field)
        {
            found[Encoding.ASCII.GetString(field.Name)] = Encoding.ASCII.GetString(field.Value);
        }
    }
}
