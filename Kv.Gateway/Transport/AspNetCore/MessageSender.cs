using System.Buffers;
using Grpc.Core;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.AspNetCore;

/// <summary>A response message with the sender of its call, which the package does not pass to a marshaller.</summary>
internal sealed record Outgoing<T>(T Message, MessageSender Sender);

/// <summary>Sends the long messages of one call in parts, as the client reads them, and counts them as its memory. A feature of the request.</summary>
/// <remarks>
/// The package serializes synchronously and in one piece. So it gets only short messages, and a long one is written to the body after the package's write has
/// returned. The web server sends the status in the trailers, when the request ends.
/// </remarks>
internal sealed class MessageSender(HttpContext http, ClientMemory memory)
{
    /// <summary>As much as Kestrel buffers for a stream before a flush waits.</summary>
    private const int PartBytes = 64 * 1024;

    private readonly Lock _gate = new();
    private MemoryCharge? _charge;
    private DataQueue? _long;
    private Task _sending = Task.CompletedTask;
    private int _lastBytes;
    private bool _isClosed;

    /// <summary>The memory of the client's connection.</summary>
    public ClientMemory Memory => memory;

    /// <summary>Has an object disposed when the request has ended.</summary>
    public void DisposeAfterResponse(IDisposable held) => http.Response.RegisterForDispose(held);

    /// <summary>Hands a short message to the package, or keeps a long one for <see cref="SendLongAsync"/>.</summary>
    public void Serialize(DataWriter message, SerializationContext package)
    {
        lock (_gate)
        {
            if (_isClosed || _long is not null || !_sending.IsCompleted)
            {
                throw new InvalidOperationException("The call has ended, or its previous message is still being sent.");
            }

            _lastBytes = message.Length;
            if (message.IsShort)
            {
                package.SetPayloadLength(message.Length - MessagePrefix.Bytes);
                package.GetBufferWriter().Write(message.Short[MessagePrefix.Bytes..]);
                package.Complete();
                return;
            }

            var whole = new DataQueue();
            message.MoveTo(whole);
            _long = whole;
            Charge(whole.HeldBytes);
        }
    }

    /// <summary>Sends the last message if it was long, and completes when the client can take more.</summary>
    public Task SendLongAsync()
    {
        lock (_gate)
        {
            if (_long is { } message)
            {
                _long = null;
                _sending = SendAsync(message);
            }

            return _sending;
        }
    }

    /// <summary>Sends the rest. The request must not end before this completes, because the web server reuses its body.</summary>
    public async Task CloseAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        await SendLongAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);          // a failure has aborted the request
        if (_lastBytes > ResponseMemory.StreamBytes)
        {
            Charge(Math.Min(_lastBytes, PartBytes));           // the web server holds the end until the client has read it
            http.Response.RegisterForDispose(_charge!);
        }
    }

    private void Charge(long bytes)
    {
        _charge ??= new MemoryCharge(memory);
        _charge.Set(bytes);
    }

    private async Task SendAsync(DataQueue message)
    {
        try
        {
            while (message.Length > 0)
            {
                await Task.Yield();                            // a fast client must not keep the thread, which may be the store's
                var bytes = Math.Min(message.Length, PartBytes);
                message.MoveTo(http.Response.BodyWriter, bytes);
                Charge(message.HeldBytes + bytes);
                var flushed = await http.Response.BodyWriter.FlushAsync(http.RequestAborted).ConfigureAwait(false);
                if (flushed.IsCompleted || flushed.IsCanceled)
                {
                    throw new OperationCanceledException("The client has gone.");
                }

                memory.Take(bytes);
            }
        }
        catch
        {
            http.Abort();                                      // no status may follow a part of a message
            throw;
        }
        finally
        {
            message.Clear();
            Charge(0);
        }
    }
}
