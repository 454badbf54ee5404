using System.Buffers;
using System.IO.Compression;
using Grpc.Net.Compression;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.AspNetCore;

/// <summary>A compression that refuses messages which unpack to more than the limit, for a few kilobytes may unpack to gigabytes, and messages
/// which do not unpack.</summary>
/// <remarks>The gRPC library compares the packed length alone, and takes what does not unpack for a failure of the service.</remarks>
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
