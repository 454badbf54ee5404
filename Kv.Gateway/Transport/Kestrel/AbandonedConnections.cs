using System.Net.Sockets;
using System.Runtime.InteropServices;
using Kv.Actors.Overload;

namespace Kv.Gateway.Kestrel;

/// <summary>Recognizes the clients that have given up in a listener's backlog. Their requests never reach the gate. It works on Linux only.</summary>
internal static class AbandonedConnections
{
    private const int TcpLevel = 6, InfoOption = 11;           // TCP_INFO
    private const int StateOffset = 0, LastReceivedOffset = 52;
    private const byte Established = 1;

    /// <summary>Finds the time for which the request in a new connection has waited, if that is long and its client has left.</summary>
    public static TimeSpan? FindWait(Socket accepted)
    {
        if (!OperatingSystem.IsLinux() || accepted.AddressFamily == AddressFamily.Unix)
        {
            return null;
        }

        Span<byte> info = stackalloc byte[LastReceivedOffset + sizeof(uint)];
        info.Clear();
        try
        {
            accepted.GetRawSocketOption(TcpLevel, InfoOption, info);
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
        {
            return null;                                       // the socket is closed, or a sandbox lacks the option
        }

        var wait = TimeSpan.FromMilliseconds(MemoryMarshal.Read<uint>(info[LastReceivedOffset..]));
        return info[StateOffset] != Established && wait > OverloadDetector.ShortWait ? wait : null;
    }
}
