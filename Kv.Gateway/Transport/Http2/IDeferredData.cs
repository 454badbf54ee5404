using System.Buffers;

namespace Kv.Gateway.Http2;

/// <summary>The data of a long response, encoded part by part as the client reads it, so that a slow client needs little memory.</summary>
/// <remarks>Used by one thread at a time.</remarks>
internal interface IDeferredData
{
    /// <summary>Bytes that are still to be written.</summary>
    int Length { get; }

    /// <summary>Memory held until everything is written.</summary>
    long HeldBytes { get; }

    /// <summary>Writes whole items until at least <paramref name="enough"/> bytes are written or none is left.</summary>
    void WriteNext(IBufferWriter<byte> output, int enough);
}
