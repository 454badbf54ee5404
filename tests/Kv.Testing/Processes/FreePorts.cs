using System.Net;
using System.Net.Sockets;

namespace Kv.Testing.Processes;

/// <summary>Finds free loopback ports for servers of tests and measurements.</summary>
/// <remarks>
/// The ports are below the kernel's ephemeral range, because an outgoing connection could take an ephemeral port before the server starts or
/// restarts. Concurrent test programs divide the ports into blocks of a hundred: a program owns a block while it listens on the block's first port.
/// Each port is returned only once.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FreePorts
{
    private const int First = 15_000;
    private const int Hundreds = 170;
    private const int Hundred = 100;
    private static readonly Lock s_lock = new();
    private static readonly List<TcpListener> s_taken = [];
    private static int s_next;
    private static int s_end;

    /// <summary>Returns a port that is currently free on all addresses.</summary>
    /// <exception cref="InvalidOperationException">No port is free.</exception>
    public static int Next() => Next(inARow: 1);

    /// <summary>Reserves several consecutive free ports and returns the first.</summary>
    /// <exception cref="InvalidOperationException">There are not enough consecutive free ports.</exception>
    public static int Next(int inARow)
    {
        lock (s_lock)
        {
            while (true)
            {
                for (; s_next + inARow <= s_end; s_next++)
                {
                    if (Enumerable.Range(s_next, inARow).All(IsFree))
                    {
                        s_next += inARow;
                        return s_next - inARow;
                    }
                }

                TakeHundred();
            }
        }
    }

    /// <summary>Whether a server could listen on the port now.</summary>
    public static bool IsFree(int port) => Listen(port) is { } probe && Close(probe);

    private static void TakeHundred()
    {
        for (var i = 0; i < Hundreds; i++)
        {
            var first = First + ((Environment.ProcessId + i) % Hundreds * Hundred);
            if (Listen(first) is { } listener)
            {
                s_taken.Add(listener);
                (s_next, s_end) = (first + 1, first + Hundred);
                return;
            }
        }

        throw new InvalidOperationException($"other programs have all ports from {First} to {First + (Hundreds * Hundred) - 1}");
    }

    private static TcpListener? Listen(int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }
    }

    private static bool Close(TcpListener listener)
    {
        listener.Dispose();
        return true;
    }
}
