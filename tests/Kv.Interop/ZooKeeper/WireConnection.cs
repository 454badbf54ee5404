using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Kv.Interop.ZooKeeper;

/// <summary>A TCP connection to a ZooKeeper port on loopback.</summary>
internal sealed class WireConnection : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    private readonly NetworkStream _stream;

    private WireConnection(Socket socket) => _stream = new NetworkStream(socket, ownsSocket: true);

    /// <exception cref="SocketException">Nothing listens on the port.</exception>
    public static async Task<WireConnection> OpenAsync(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, port);
            return new WireConnection(socket);
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Returns the answer to a four-letter word, or the error. A ZooKeeper that is still starting may never answer.</summary>
    public static async Task<string> AskAsync(int port, string word, int timeoutSeconds = 1)
    {
        try
        {
            using var connection = await OpenAsync(port);
            await connection.SendAsync(Encoding.ASCII.GetBytes(word));
            using var reader = new StreamReader(connection._stream);
            return await reader.ReadToEndAsync().WaitAsync(TimeSpan.FromSeconds(timeoutSeconds));
        }
        catch (Exception error) when (error is SocketException or IOException or TimeoutException)
        {
            return error.Message;
        }
    }

    /// <returns>False if the server has closed the connection.</returns>
    public async Task<bool> SendAsync(byte[] bytes)
    {
        try
        {
            await _stream.WriteAsync(bytes).AsTask().WaitAsync(_patience);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Closes the sending direction only.</summary>
    public void EndOutput() => _stream.Socket.Shutdown(SocketShutdown.Send);

    /// <summary>Returns the next message, or null if the server has closed the connection.</summary>
    /// <exception cref="TimeoutException">The server does neither.</exception>
    public async Task<Wire?> ReceiveAsync()
    {
        try
        {
            return new Wire(await ReadAsync(BinaryPrimitives.ReadInt32BigEndian(await ReadAsync(4))));
        }
        catch (IOException)
        {
            return null;
        }
    }

    public void Dispose() => _stream.Dispose();

    private async Task<byte[]> ReadAsync(int count)
    {
        var bytes = new byte[count];
        await _stream.ReadExactlyAsync(bytes).AsTask().WaitAsync(_patience);
        return bytes;
    }
}
