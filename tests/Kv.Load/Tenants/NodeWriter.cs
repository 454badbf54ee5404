using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Testing;

namespace Kv.Load.Tenants;

/// <summary>A minimal ZooKeeper client that overwrites one node, in a session of four seconds.</summary>
internal static class NodeWriter
{
    /// <summary>The digest of the login that the client uses. It names no user, so its writes count for the tenant of their node.</summary>
    public const string SuperDigest = "admin:gFryqDeujyN+ivrspw3xyzIRBuU=";

    private const string SuperLogin = "admin:PASSWORD";
    private const int Create = 1, GetData = 4, SetData = 5, Auth = 100, PingXid = -2, AuthXid = -4;

    /// <summary>Returns the number of writes.</summary>
    /// <exception cref="IOException">A write failed, or the server closed the connection.</exception>
    public static async Task<int> RunAsync(int port, string path, int bytes, TimeSpan time)
    {
        using var client = new TcpClient { NoDelay = true };
        await client.ConnectAsync(IPAddress.Loopback, port);
        var stream = client.GetStream();
        await CallAsync(stream, Sized([.. new byte[12], .. Number(4000), .. new byte[8], .. Sized(new byte[16])]));
        await CallAsync(stream, Sized([.. Number(AuthXid), .. Number(Auth), .. Number(0), .. Text("digest"), .. Text(SuperLogin)]));
        byte[] openAcl = [.. Number(1), .. Number(31), .. Text("world"), .. Text("anyone")];
        await CallAsync(stream, Sized([.. Number(1), .. Number(Create), .. Text(path), .. Sized([]), .. openAcl, .. Number(0)]));

        var count = 0;
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < time; count++)
        {
            var value = TestValues.Create(path, bytes, write: Stopwatch.GetTimestamp());
            var reply = await CallAsync(stream, Sized([.. Number(2), .. Number(SetData), .. Text(path), .. Sized(value), .. Number(-1)]));
            if (BinaryPrimitives.ReadInt32BigEndian(reply.AsSpan(12)) is var error and not 0)
            {
                throw new IOException($"setData failed with {error}");
            }
        }

        const int DataOffset = 20;                             // after the header and the length
        var stored = await CallAsync(stream, Sized([.. Number(3), .. Number(GetData), .. Text(path), 0]));
        TestValues.Check(path, stored.AsSpan(DataOffset, bytes));
        return count;
    }

    private static byte[] Number(int value) => BitConverter.GetBytes(IPAddress.HostToNetworkOrder(value));

    private static byte[] Sized(byte[] bytes) => [.. Number(bytes.Length), .. bytes];

    private static byte[] Text(string text) => Sized(Encoding.UTF8.GetBytes(text));

    private static async Task<byte[]> CallAsync(NetworkStream stream, byte[] frame)
    {
        await stream.WriteAsync(frame);
        var length = new byte[sizeof(int)];
        while (true)
        {
            await stream.ReadExactlyAsync(length);
            var reply = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
            await stream.ReadExactlyAsync(reply);
            if (BinaryPrimitives.ReadInt32BigEndian(reply) != PingXid)
            {
                return reply;
            }
        }
    }
}
