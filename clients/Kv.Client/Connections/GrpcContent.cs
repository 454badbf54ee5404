using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using Google.Protobuf;
using Kv.Persistence.GarbageCollection;

namespace Kv.Client.Connections;

/// <summary>The body of a request: one message in gRPC's form.</summary>
/// <remarks><code>
///  offset  size  field
///       0     1  compressed   0
///       1     4  length       big-endian
///       5     n  message
/// </code></remarks>
internal sealed class GrpcContent : HttpContent
{
    /// <summary>Bytes before the message.</summary>
    public const int PrefixBytes = 5;

    private static readonly MediaTypeHeaderValue _type = new("application/grpc");
    private readonly IMessage _message;
    private readonly Task _open;
    private volatile bool _hasStarted;

    /// <summary>Prepares a body.</summary>
    /// <param name="open">The request stays open until this task completes. A watch lasts as long as its request.</param>
    public GrpcContent(IMessage message, Task open)
    {
        (_message, _open) = (message, open);
        Headers.ContentType = _type;
    }

    /// <summary>Whether any of the message may have been sent.</summary>
    public bool HasStarted => _hasStarted;

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        _hasStarted = true;
        var size = _message.CalculateSize();
        var buffer = Pool.Rent<byte>(PrefixBytes + size);
        try
        {
            buffer[0] = 0;
            BinaryPrimitives.WriteInt32BigEndian(buffer.AsSpan(1), size);
            _message.WriteTo(buffer.AsSpan(PrefixBytes, size));
            await stream.WriteAsync(buffer.AsMemory(0, PrefixBytes + size), cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            Pool.Return(buffer);
        }

        if (!_open.IsCompleted)
        {
            await stream.FlushAsync(cancellationToken).ConfigureAwait(false);
            await _open.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>gRPC requests have no content length.</summary>
    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }
}
