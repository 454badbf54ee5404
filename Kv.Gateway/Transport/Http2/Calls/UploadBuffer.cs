using System.Buffers;
using System.IO.Pipelines;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Http2.Calls;

/// <summary>The received part of a large message, in pooled arrays.</summary>
internal sealed class UploadBuffer(MessagePrefix prefix) : IDisposable
{
    private static readonly PipeOptions _options = new(Pool.Blocks, pauseWriterThreshold: 0, minimumSegmentSize: 64 * 1024, useSynchronizationContext: false);

    private readonly Pipe _parts = new(_options);

    public MessagePrefix Prefix => prefix;

    public void Write(in ReadOnlySequence<byte> data)
    {
        foreach (var part in data)
        {
            _parts.Writer.Write(part.Span);
        }
    }

    /// <summary>Returns the message if all of it has arrived. It is valid until this is disposed.</summary>
    public bool TryComplete(out ReadOnlySequence<byte> payload)
    {
        if (_parts.Writer.UnflushedBytes < prefix.Length)
        {
            payload = default;
            return false;
        }

        _parts.Writer.Complete();
        _parts.Reader.TryRead(out var read);
        payload = read.Buffer.Slice(0, prefix.Length);
        return true;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _parts.Writer.Complete();
        _parts.Reader.Complete();
    }
}
