using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Testing.Network;

/// <summary>Asks Linux for one TCP socket on 127.0.0.1, as described in sock_diag(7). The cost does not grow with the number of sockets.</summary>
/// <remarks><code>
///  offset  size  request
///       0    16  netlink header: length, type, flags
///      16     8  address family, protocol
///      24     4  local and remote port, big-endian
///      28    32  local and remote address
///      64     8  cookie; all ones for any
/// </code></remarks>
internal static partial class SocketDiagnostics
{
    private const int Netlink = 16, DatagramClosedOnExec = 0x80002, SockDiag = 4;
    private const ushort ByFamily = 20, IsRequest = 1;
    private const int RequestBytes = 72, TypeOffset = 4, InodeOffset = 84;

    /// <summary>Whether the kernel answers. It may lack the module tcp_diag.</summary>
    public static bool IsSupported { get; } = FindsListener();

    /// <summary>Returns the inode of a socket; 0 if there is none, or if its process has closed it.</summary>
    public static uint InodeOf(int localPort, int remotePort)
    {
        var descriptor = Open(Netlink, DatagramClosedOnExec, SockDiag);
        if (descriptor < 0)
        {
            return 0;
        }

        using var closing = new SafeFileHandle(descriptor, ownsHandle: true);
        if (Write(descriptor, Request(localPort, remotePort), RequestBytes) != RequestBytes)
        {
            return 0;
        }

        Span<byte> answer = stackalloc byte[1024];
        var length = Read(descriptor, answer, answer.Length);
        var isFound = length >= InodeOffset + sizeof(uint) && BitConverter.ToUInt16(answer[TypeOffset..]) == ByFamily;
        return isFound ? BitConverter.ToUInt32(answer[InodeOffset..]) : 0;
    }

    private static byte[] Request(int localPort, int remotePort)
    {
        var request = new byte[RequestBytes];
        MemoryMarshal.Write(request, RequestBytes);
        MemoryMarshal.Write(request.AsSpan(TypeOffset), ByFamily);
        MemoryMarshal.Write(request.AsSpan(6), IsRequest);
        request[16] = (byte)AddressFamily.InterNetwork;
        request[17] = (byte)ProtocolType.Tcp;
        BinaryPrimitives.WriteUInt16BigEndian(request.AsSpan(24), (ushort)localPort);
        BinaryPrimitives.WriteUInt16BigEndian(request.AsSpan(26), (ushort)remotePort);
        var loopback = IPAddress.Loopback.GetAddressBytes();
        loopback.CopyTo(request, 28);
        loopback.CopyTo(request, 44);
        request.AsSpan(64).Fill(byte.MaxValue);
        return request;
    }

    private static bool FindsListener()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return OperatingSystem.IsLinux() && InodeOf(((IPEndPoint)listener.LocalEndpoint).Port, remotePort: 0) != 0;
    }

    [LibraryImport("libc", EntryPoint = "socket")]
    private static partial int Open(int family, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(int descriptor, ReadOnlySpan<byte> bytes, nint count);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint Read(int descriptor, Span<byte> bytes, nint count);
}
