using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using Kv.Actors.Adapters.ZooKeeper;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Gateway.Http2;
using Kv.Gateway.ZooKeeper.Words;
using Kv.Persistence.GarbageCollection;
using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.ZooKeeper;

/// <summary>Serves accepted sockets: answers a four-letter word, or cuts the input into frames for a <see cref="ClientConnection"/>.</summary>
internal sealed class ZooKeeperServer(ProtocolContext context, ZooKeeperAdapter adapter, FourLetterWords words, ConnectionLog log)
{
    /// <summary>Size limit of the connect request, which normally has 45 bytes.</summary>
    private const int MaxConnectBytes = 4096;

    private static readonly TimeSpan _connectTimeout = TimeSpan.FromSeconds(10);

    private readonly Dictionary<IPAddress, int> _perAddress = [];

    /// <summary>Serves a socket until it is closed.</summary>
    public async Task ServeAsync(ConnectionContext transport)
    {
        var socket = new ResponseSender(transport, context.Memory);
        try
        {
            if (Count(socket.Remote?.Address, 1) > adapter.Services.Settings.MaxConnectionsPerAddress)
            {
                Refuse(socket, "too many connections from this address (kv.zookeeper.max-connections-per-address)");
            }
            else if (await ReadFirstAsync(transport.Transport, socket).ConfigureAwait(false) is { } connect)
            {
                await RunAsync(adapter.Accept(socket), connect, transport.Transport.Input, socket.Frames).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (ResponseSender.IsDisconnect(failure))
        {
            socket.Abort();
        }
        finally
        {
            Count(socket.Remote?.Address, -1);
        }
    }

    private static int LengthAt(in ReadOnlySequence<byte> buffer)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        buffer.Slice(0, sizeof(int)).CopyTo(length);
        return BinaryPrimitives.ReadInt32BigEndian(length);
    }

    /// <summary>Changes the number of connections from an address and returns it; 0 while there is no limit.</summary>
    private int Count(IPAddress? address, int change)
    {
        if (address is null || adapter.Services.Settings.MaxConnectionsPerAddress == 0)
        {
            return 0;
        }

        lock (_perAddress)
        {
            var count = _perAddress[address] = _perAddress.GetValueOrDefault(address) + change;
            return count == 0 && _perAddress.Remove(address) ? 0 : count;
        }
    }

    private void Refuse(ResponseSender socket, string reason)
    {
        adapter.Services.Metrics.Dropped.Add();
        log.Closed(socket, session: 0, reason);
    }

    /// <summary>Returns the connect request; null after a four-letter word, and for anything else.</summary>
    private async Task<byte[]?> ReadFirstAsync(IDuplexPipe pipe, ResponseSender socket)
    {
        using var deadline = new CancellationTokenSource(_connectTimeout, context.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, context.Stopping);
        if (await ReadExactlyAsync(sizeof(int)).ConfigureAwait(false) is not { } head)
        {
            return null;
        }

        if (await words.TryAnswerAsync(Encoding.ASCII.GetString(head), socket.CertificateName, pipe.Output, either.Token).ConfigureAwait(false))
        {
            return null;
        }

        if (BinaryPrimitives.ReadInt32BigEndian(head) is var length and (< 1 or > MaxConnectBytes))
        {
            Refuse(socket, head[0] == 0x16 ? "the client uses TLS, but this listener does not" : $"the first request has an invalid length of {length} bytes");
            return null;
        }

        return await ReadExactlyAsync(BinaryPrimitives.ReadInt32BigEndian(head)).ConfigureAwait(false);

        async Task<byte[]?> ReadExactlyAsync(int count)
        {
            var buffer = (await pipe.Input.ReadAtLeastAsync(count, either.Token).ConfigureAwait(false)).Buffer;
            var bytes = buffer.Length < count ? null : buffer.Slice(0, count).ToArray();
            pipe.Input.AdvanceTo(bytes is null ? buffer.End : buffer.GetPosition(count));
            return bytes;
        }
    }

    private async Task RunAsync(ClientConnection connection, byte[] connect, PipeReader input, FrameMemory memory)
    {
        using var stop = context.Stopping.UnsafeRegister(static connection => ((ClientConnection)connection!).Close(), connection);
        connection.Receive(connect);
        var running = connection.RunAsync();
        var reading = ReadFramesAsync(connection, input, memory);
        try
        {
            await running.ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            log.Closed(connection, $"stored data cannot be read: {failure.Message}");
        }
        finally
        {
            input.CancelPendingRead();
            await reading.ConfigureAwait(false);
        }
    }

    private async Task ReadFramesAsync(ClientConnection connection, PipeReader input, FrameMemory memory)
    {
        var incomplete = 0L;                                   // the bytes of a frame whose end has not arrived
        try
        {
            while (!connection.IsClosed)
            {
                var read = await input.ReadAsync().ConfigureAwait(false);
                var rest = read.Buffer;
                var hasFrames = TakeFrames(connection, ref rest);
                var length = rest.Length;
                var nextBytes = length >= sizeof(int) ? LengthAt(rest) : 0;

                // Complete frames stay when the queue is full. It may have room again by now, so the buffer decides whether to wait for new bytes.
                var isBacklogged = length >= sizeof(int) && (connection.IsBacklogged || length - sizeof(int) >= nextBytes);
                input.AdvanceTo(rest.Start, isBacklogged ? rest.Start : rest.End);
                connection.Socket.Hold(length - incomplete);
                incomplete = length;
                if (hasFrames)
                {
                    memory.EndReceive();
                    connection.Process();
                }

                if (isBacklogged)
                {
                    await connection.WaitForRoomAsync().ConfigureAwait(false);
                }
                else if (read.IsCompleted || read.IsCanceled || connection.IsClosed)
                {
                    break;
                }
                else if (nextBytes > Upload.FirstBytes && !await memory.BeginReceiveAsync(nextBytes).ConfigureAwait(false))
                {
                    connection.Drop("there is no memory for a large request (kv.limits.response-bytes)");
                }
            }
        }
        catch (Exception failure) when (ResponseSender.IsDisconnect(failure))
        {
            connection.Socket.Abort();
        }
        finally
        {
            connection.Socket.Hold(-incomplete);
            memory.EndReceive();
            connection.EndInput();
        }
    }

    /// <summary>Passes on the complete frames at the start of a buffer, as far as the connection has room; false if there are none.</summary>
    private bool TakeFrames(ClientConnection connection, ref ReadOnlySequence<byte> buffer)
    {
        var (hasFrames, limit) = (false, adapter.Services.MaxRequestBytes);
        while (buffer.Length >= sizeof(int) && !connection.IsBacklogged && !connection.IsClosed)
        {
            var length = LengthAt(buffer);
            if (length < 0 || length > limit)
            {
                connection.Drop($"a request has {length} bytes, but the limit is {limit} (kv.zookeeper.max-request-bytes, --max-request-bytes)");
            }
            else if (buffer.Length - sizeof(int) >= length)
            {
                var frame = buffer.Slice(sizeof(int), length);
                connection.Receive(LargeArrays.CopyOf(frame));
                (buffer, hasFrames) = (buffer.Slice(frame.End), true);
                continue;
            }

            break;
        }

        return hasFrames;
    }
}
