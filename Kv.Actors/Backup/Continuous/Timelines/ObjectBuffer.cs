using System.Buffers;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A pooled array for an object to upload, with room for its envelope.</summary>
/// <param name="capacity">The largest size of the payload.</param>
internal sealed class ObjectBuffer(int capacity) : IDisposable
{
    private readonly byte[] _array = ArrayPool<byte>.Shared.Rent(capacity + ObjectEnvelope.Overhead);

    /// <summary>The size of the payload; at first the capacity.</summary>
    public int Length { get; set; } = capacity;

    public Span<byte> Payload => _array.AsSpan(ObjectEnvelope.HeaderBytes, Length);

    /// <summary>The payload in its envelope.</summary>
    public Memory<byte> Whole => _array.AsMemory(0, Length + ObjectEnvelope.Overhead);

    /// <inheritdoc/>
    public void Dispose() => ArrayPool<byte>.Shared.Return(_array);
}
