using System.Buffers.Text;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Kv.Load.Consul;

/// <summary>A connection that sends one HTTP/1.1 request at a time, with as little work for the client as possible.</summary>
internal sealed class HttpConnection : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly byte[] _buffer = new byte[2048];

    /// <summary>Connects.</summary>
    public static async Task<HttpConnection> OpenAsync(IPEndPoint server)
    {
        var connection = new HttpConnection();
        await connection._socket.ConnectAsync(server);
        return connection;
    }

    /// <summary>Writes a request.</summary>
    public static byte[] Request(string method, string path, string body = "") =>
        Encoding.UTF8.GetBytes($"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {Encoding.UTF8.GetByteCount(body)}\r\n\r\n{body}");

    /// <summary>Sends a request and reads the whole answer, which has to be 200 and fit the buffer.</summary>
    /// <returns>The response, which is valid until the next call.</returns>
    /// <exception cref="InvalidOperationException">The response has another status or is too large.</exception>
    public async ValueTask<ReadOnlyMemory<byte>> SendAsync(ReadOnlyMemory<byte> request)
    {
        await _socket.SendAsync(request);
        for (var length = 0; ;)
        {
            var read = await _socket.ReceiveAsync(_buffer.AsMemory(length));
            length += read;
            if (read == 0 || length == _buffer.Length)
            {
                throw new InvalidOperationException($"an answer was cut short or too long: {Encoding.UTF8.GetString(_buffer, 0, length)}");
            }

            if (IsWhole(_buffer.AsSpan(0, length)))
            {
                return _buffer.AsSpan().StartsWith("HTTP/1.1 200"u8)
                    ? _buffer.AsMemory(0, length)
                    : throw new InvalidOperationException(Encoding.UTF8.GetString(_buffer, 0, length));
            }
        }
    }

    /// <summary>Reads the number that follows a text in a response.</summary>
    public static long Number(ReadOnlySpan<byte> answer, ReadOnlySpan<byte> text) =>
        answer.IndexOf(text) is >= 0 and var at && Utf8Parser.TryParse(answer[(at + text.Length)..], out long number, out _)
            ? number
            : throw new InvalidOperationException($"no {Encoding.UTF8.GetString(text)}");

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    private static bool IsWhole(ReadOnlySpan<byte> answer) =>
        answer.IndexOf("\r\n\r\n"u8) is >= 0 and var end && answer.Length == end + 4 + Number(answer, "Content-Length: "u8);
}
