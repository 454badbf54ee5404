using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A pooled array for an object to upload, with room for its envelope.</summary>
/// <param name="capacity">The largest size of the payload.</param>
internal sealed class ObjectBuffer(int capacity) : IDisposable
{
    private static readonly bool _isPooled = !MemoryBudget.OfProcess.IsSmall;

    private byte[] _array = _isPooled ? Pool.Rent<byte>(capacity + ObjectEnvelope.Overhead) : LargeArrays.Of<byte>(capacity + ObjectEnvelope.Overhead);

    /// <summary>The size of the payload; at first the capacity.</summary>
    public int Length { get; set; } = capacity;

    public Span<byte> Payload => _array.AsSpan(ObjectEnvelope.HeaderBytes, Length);

    /// <summary>The payload in its envelope.</summary>
    public Memory<byte> Whole => _array.AsMemory(0, Length + ObjectEnvelope.Overhead);

    /// <inheritdoc/>
    public void Dispose()
    {
        var array = Interlocked.Exchange(ref _array, []);
        if (_isPooled && array.Length > 0)
        {
            Pool.Return(array);
        }
    }
}
