using System.Net.Sockets;

namespace Kv.Gateway.Platform;

/// <summary>Sets SO_REUSEPORT and SO_REUSEADDR. .NET's own option cannot set just one of the two.</summary>
internal static class SocketReuse
{
    /// <exception cref="IOException">The system cannot share a port.</exception>
    public static void Allow(Socket socket, bool reusesPort, bool reusesAddress)
    {
        if (OperatingSystem.IsWindows())
        {
            if (reusesPort)
            {
                throw new IOException("Windows cannot share a port: remove --socket-reuse-port");
            }

            return;                                            // it always reuses an address, and its option would take over a port that is in use
        }

        var (level, port, address) = OperatingSystem.IsLinux() ? (1, 15, 2) : (0xffff, 0x200, 4);
        if (reusesPort)
        {
            socket.SetRawSocketOption(level, port, BitConverter.GetBytes(1));
        }

        if (reusesAddress)
        {
            socket.SetRawSocketOption(level, address, BitConverter.GetBytes(1));
        }
    }
}
