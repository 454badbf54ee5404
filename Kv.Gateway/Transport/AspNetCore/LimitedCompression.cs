using System.Buffers;
using System.IO.Compression;
using Grpc.Net.Compression;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.AspNetCore;

/// <summary>Rejects compressed messages that are corrupt or that exceed the size limit once decompressed: kilobytes can expand to gigabytes.</summary>
/// <remarks>The gRPC library checks only the compressed length, and reports a corrupt message as a failure of the service.</remarks>
internal sealed class LimitedCompression(ICompressionProvider inner, int maxReceiveBytes) : ICompressionProvider
{
    /// <inheritdoc/>
    public string EncodingName => inner.EncodingName;

    /// <inheritdoc/>
    public Stream CreateCompressionStream(Stream stream, CompressionLevel? compressionLevel) => inner.CreateCompressionStream(stream, compressionLevel);

    /// <inheritdoc/>
    public Stream CreateDecompressionStream(Stream stream)
    {
        using var packed = new MemoryStream();                 // the library has the whole message in memory as well
        stream.CopyTo(packed);
        return new MemoryStream(MessageDecoder.Unpack(new ReadOnlySequence<byte>(packed.GetBuffer(), 0, (int)packed.Length), maxReceiveBytes));
    }
}
