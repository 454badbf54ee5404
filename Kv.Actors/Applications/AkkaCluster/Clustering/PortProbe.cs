using System.Net.Sockets;

namespace Kv.Actors.Clustering;

/// <summary>Tells a process that is gone from a paused one. The operating system accepts connections for a paused process.</summary>
internal static class PortProbe
{
    /// <summary>Windows repeats a refused connection for two seconds before it reports the refusal.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(3);

    /// <summary>Whether a port refuses connections. A timeout, an unknown name or an unreachable host is no such evidence.</summary>
    public static async Task<bool> IsRefusingAsync(string host, int port, TimeProvider clock)
    {
        using var deadline = new CancellationTokenSource(_timeout, clock);
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(host, port, deadline.Token).ConfigureAwait(false);
            return false;
        }
        catch (Exception failure) when (failure is SocketException or OperationCanceledException)
        {
            return failure is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
        }
    }
}
