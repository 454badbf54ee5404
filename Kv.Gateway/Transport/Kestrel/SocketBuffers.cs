using System.Net.Sockets;
using System.Runtime.InteropServices;
using Kv.Actors.Model;
using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Bounds the kernel's buffers of a client's socket, and charges them to the client each second. cgroup v2 counts them as the member's.</summary>
internal sealed class SocketBuffers(Socket socket, ClientMemory client, MemoryAccount account) : IDisposable
{
    /// <summary>Linux would queue 4 MiB for a client that does not read. Bytes in flight do not count, so distant clients are not slowed down.</summary>
    private const int MaxUnsentBytes = 32 * 1024;

    private const int TcpLevel = 6, UnsentOption = 25;         // TCP_NOTSENT_LOWAT
    private const int SocketLevel = 1, MemoryOption = 55;      // SO_MEMINFO
    private const int ReceivedField = 0, InDeviceField = 2, QueuedField = 5;

    private readonly Lock _gate = new();
    private long _inputBytes;
    private long _outputBytes;
    private bool _isDisposed;

    /// <summary>Starts to charge a connection's buffers; null on other systems than Linux.</summary>
    public static SocketBuffers? Track(ConnectionContext connection, ClientMemory client, MemoryAccount account)
    {
        if (!OperatingSystem.IsLinux() || connection.Features.Get<IConnectionSocketFeature>()?.Socket is not { } socket)
        {
            return null;
        }

        var buffers = new SocketBuffers(socket, client, account);
        buffers.Try(static buffers => buffers.LimitUnsent());
        var heartbeat = connection.Features.Get<IConnectionHeartbeatFeature>();
        heartbeat?.OnHeartbeat(static state => ((SocketBuffers)state).Try(static buffers => buffers.Measure()), buffers);
        return buffers;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Charge(inputBytes: 0, outputBytes: 0);
        }
    }

    private void Try(Action<SocketBuffers> call)
    {
        using var locked = _gate.EnterScope();
        if (_isDisposed)
        {
            return;
        }

        try
        {
            call(this);
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
        {
            Dispose();                                         // the socket is closed, or a sandbox lacks the option
        }
    }

    private void LimitUnsent()
    {
        if (socket.AddressFamily != AddressFamily.Unix)
        {
            socket.SetRawSocketOption(TcpLevel, UnsentOption, BitConverter.GetBytes(MaxUnsentBytes));
        }
    }

    private void Measure()
    {
        Span<uint> fields = stackalloc uint[QueuedField + 1];
        socket.GetRawSocketOption(SocketLevel, MemoryOption, MemoryMarshal.AsBytes(fields));
        Charge(fields[ReceivedField], Math.Max(fields[QueuedField], fields[InDeviceField]));       // a Unix socket has only the latter
    }

    private void Charge(long inputBytes, long outputBytes)
    {
        var inputGrowth = inputBytes - _inputBytes;
        var outputGrowth = outputBytes - _outputBytes;
        if (inputGrowth == 0 && outputGrowth == 0)
        {
            return;
        }

        _inputBytes = inputBytes;
        _outputBytes = outputBytes;
        client.Hold(inputGrowth, HeldFor.Queued);
        client.Hold(outputGrowth);
        account.AddSocketBytes(inputGrowth + outputGrowth);
    }
}
