using System.Net;
using System.Net.Sockets;
using Kv.Actors.Model;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Tls;

/// <summary>Opens thousands of connections that send nothing, garbage, or half a handshake.</summary>
internal static class Strangers
{
    private const int Count = 2000, Crowds = 5;

    /// <summary>
    /// Sends crowds of them to a port, and checks that each is disconnected, that others are served meanwhile, and that no memory is kept.
    /// </summary>
    /// <remarks>
    /// The web server keeps its peak buffers for reuse, and other tests share this process, so memory may grow once. A leak would grow with every
    /// crowd, so a single crowd without growth proves that there is none. <c>HandshakeFloodTests</c> checks how soon they are disconnected.
    /// </remarks>
    /// <param name="port">On 127.0.0.1.</param>
    /// <param name="serve">Uses a legitimate connection, and fails if it is not served.</param>
    public static async Task ComeAndGoAsync(int port, Func<Task> serve)
    {
        await serve();
        var random = new Prng(7);
        var grown = new List<long>();
        do
        {
            var before = GC.GetTotalMemory(forceFullCollection: true);
            await CrowdAsync(port, Count, random, serve).WaitAsync(Eventually.Limit);
            await serve();
            grown.Add(GC.GetTotalMemory(forceFullCollection: true) - before);
        }
        while (grown[^1] >= Count * 1000L && grown.Count < Crowds);
        Assert.True(grown[^1] < Count * 1000L, $"bytes left of each crowd of {Count}: {string.Join(", ", grown)}");
    }

    /// <summary>Sends one crowd to a port on 127.0.0.1 while others are served.</summary>
    /// <returns>The longest time that one of them stayed connected.</returns>
    public static async Task<TimeSpan> CrowdAsync(int port, int count, Prng random, Func<Task> serve)
    {
        byte[][] openings = [[], "GET /version HT"u8.ToArray(), [0x16, 0x03, 0x01, 0x02, 0x00, 0x01], Noise(random)];
        var gone = new List<Task<TimeSpan>>();
        for (var i = 0; i < count; i++)
        {
            gone.Add(UntilClosedAsync(port, openings[i % openings.Length]));
            if (i % 50 == 0)
            {
                await serve();                                 // the kernel silently drops connections that arrive faster than they are accepted
            }
        }

        await Eventually.HoldsAsync(async () =>
        {
            await serve();
            return gone.TrueForAll(static stranger => stranger.IsCompleted);
        });
        return (await Task.WhenAll(gone)).Max();
    }

    private static byte[] Noise(Prng random) => [.. Enumerable.Range(0, 300).Select(_ => (byte)random.NextInt(256))];

    private static async Task<TimeSpan> UntilClosedAsync(int port, byte[] opening)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        var since = TimeProvider.System.GetTimestamp();
        try
        {
            if (opening.Length > 0)
            {
                await socket.SendAsync(opening);
            }

            var answer = new byte[4096];
            while (await socket.ReceiveAsync(answer) > 0)
            {
            }
        }
        catch (SocketException)
        {
            // Reset: closed as well.
        }

        return TimeProvider.System.GetElapsedTime(since);
    }
}
