using System.Buffers;

namespace Kv.Gateway.Http2;

/// <summary>Lets a pipe return its arrays through <see cref="PooledArrays"/>. By default it would pool arrays of any size.</summary>
internal sealed class PooledArraysMemoryPool : MemoryPool<byte>
{
    private const int LeastBytes = 4096;

    /// <inheritdoc/>
    public override int MaxBufferSize => Array.MaxLength;

    /// <inheritdoc/>
    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => new Owner(ArrayPool<byte>.Shared.Rent(Math.Max(minBufferSize, LeastBytes)));

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        // The arrays belong to the shared pool.
    }

    private sealed class Owner(byte[] array) : IMemoryOwner<byte>
    {
        private byte[]? _array = array;

        public Memory<byte> Memory => _array;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _array, null) is { } rented)
            {
                PooledArrays.Return(rented);
            }
        }
    }
}
