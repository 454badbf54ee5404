using System.Buffers;

namespace Kv.Gateway.Http2;

/// <summary>The data of a long response, encoded part by part as the client takes them, so that it needs little memory however slowly that happens.</summary>
/// <remarks>Used by one thread at a time.</remarks>
internal interface IDeferredData
{
    /// <summary>Bytes that are still to be written.</summary>
    int Length { get; }

    /// <summary>Memory that it takes until all is written.</summary>
    long HeldBytes { get; }

    /// <summary>Writes the next part: what begins before <paramref name="enough"/> bytes are written, to its end.</summary>
    void WriteNext(IBufferWriter<byte> output, int enough);
}
