using System.Buffers;
using Kv.Actors.Model;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A pooled array for an object to upload, with room for its envelope.</summary>
/// <param name="capacity">The largest size of the payload.</param>
internal sealed class ObjectBuffer(int capacity) : IDisposable
{
    private static readonly ArrayPool<byte>? _pool = MemoryBudget.OfProcess.IsSmall ? null : ArrayPool<byte>.Shared;

    private readonly byte[] _array = _pool?.Rent(capacity + ObjectEnvelope.Overhead) ?? new byte[capacity + ObjectEnvelope.Overhead];

    /// <summary>The size of the payload; at first the capacity.</summary>
    public int Length { get; set; } = capacity;

    public Span<byte> Payload => _array.AsSpan(ObjectEnvelope.HeaderBytes, Length);

    /// <summary>The payload in its envelope.</summary>
    public Memory<byte> Whole => _array.AsMemory(0, Length + ObjectEnvelope.Overhead);

    /// <inheritdoc/>
    public void Dispose() => _pool?.Return(_array);
}
