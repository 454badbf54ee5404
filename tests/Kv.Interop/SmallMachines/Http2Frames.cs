using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Interop.SmallMachines;

/// <summary>The bytes of clients that do not read, which no library sends.</summary>
internal static class Http2Frames
{
    /// <summary>The preface, and empty settings.</summary>
    public static byte[] Preface { get; } = [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, 4, 0, 0, 0, 0, 0];

    /// <summary>Windows of 1 GiB for each stream and for the connection.</summary>
    public static byte[] LargeWindows { get; } = [0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 4, 0x40, 0, 0, 0, 0, 0, 4, 8, 0, 0, 0, 0, 0, 0x40, 0, 0, 0];

    /// <summary>The frames of a call that lists all keys.</summary>
    public static byte[] ListAll()
    {
        var path = "/etcdserverpb.KV/Range"u8;
        byte[] headers = [0x83, 0x86, 0x04, (byte)path.Length, .. path, 0x01, 1, (byte)'a', 0x0f, 0x10, 16, .. "application/grpc"u8];
        var range = new RangeRequest { Key = StoreClient.First, RangeEnd = StoreClient.End }.ToByteArray();
        byte[] message = [0, 0, 0, 0, (byte)range.Length, .. range];
        return [0, 0, (byte)headers.Length, 1, 4, 0, 0, 0, 1, .. headers, 0, 0, (byte)message.Length, 0, 1, 0, 0, 0, 1, .. message];
    }
}
