using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Kv.Gateway.Platform;

/// <summary>Sends a UDP reply from the address at which the query arrived, because clients drop a reply from any other address.</summary>
/// <remarks>
/// For a socket that is bound to a wildcard address, the system otherwise chooses the source by its routes. .NET can read the destination of a packet
/// but cannot set the source, so this calls sendmsg(2) with IP_PKTINFO or IPV6_PKTINFO. The constants are for Linux.
/// </remarks>
internal static partial class ReplySource
{
    private const int LevelIPv4 = 0, PacketInfoIPv4 = 8, LevelIPv6 = 41, PacketInfoIPv6 = 50;

    /// <summary>Whether replies of a socket with this address need their source set.</summary>
    public static bool IsNeeded(IPAddress bound) => OperatingSystem.IsLinux() && (bound.Equals(IPAddress.Any) || bound.Equals(IPAddress.IPv6Any));

    /// <summary>Sends a reply.</summary>
    /// <param name="socket">The socket that received the query.</param>
    /// <param name="reply">The packet.</param>
    /// <param name="client">The sender of the query.</param>
    /// <param name="source">The destination of the query; null to let the system choose.</param>
    /// <exception cref="SocketException">The packet cannot be sent.</exception>
    public static unsafe void Send(Socket socket, ReadOnlySpan<byte> reply, SocketAddress client, IPAddress? source)
    {
        if (source is null || !OperatingSystem.IsLinux())
        {
            socket.SendTo(reply, SocketFlags.None, client);
            return;
        }

        // in6_pktinfo is the address and an interface; in_pktinfo is an interface, the address and an unused address. The interface stays 0.
        var isIPv6 = socket.AddressFamily == AddressFamily.InterNetworkV6;
        var control = new Control { Level = isIPv6 ? LevelIPv6 : LevelIPv4, Type = isIPv6 ? PacketInfoIPv6 : PacketInfoIPv4 };
        control.Length = (nuint)(sizeof(nuint) + (2 * sizeof(int)) + (isIPv6 ? 20 : 12));
        (isIPv6 ? source.MapToIPv6() : source).TryWriteBytes(new Span<byte>(control.Data + (isIPv6 ? 0 : 4), 16), out _);
        fixed (byte* name = client.Buffer.Span, bytes = reply)
        {
            var part = new Part { Start = bytes, Length = (nuint)reply.Length };
            var message = new Message
            {
                Name = name,
                NameLength = client.Size,
                Parts = &part,
                PartCount = 1,
                Control = &control,
                ControlLength = control.Length,
            };
            if (SendMessage(socket.SafeHandle, &message, 0) < 0)
            {
                socket.SendTo(reply, SocketFlags.None, client);                // a broadcast address cannot be a source, or the buffer is full
            }
        }
    }

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "sendmsg")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static unsafe partial nint SendMessage(SafeHandle socket, Message* message, int flags);

    /// <summary>struct msghdr.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private unsafe struct Message
    {
        public byte* Name;
        public int NameLength;
        public Part* Parts;
        public nuint PartCount;
        public Control* Control;
        public nuint ControlLength;
        public int Flags;
    }

    /// <summary>struct iovec.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private unsafe struct Part
    {
        public byte* Start;
        public nuint Length;
    }

    /// <summary>struct cmsghdr, followed by its data.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private unsafe struct Control
    {
        public nuint Length;
        public int Level;
        public int Type;
        public fixed byte Data[24];
    }
}
