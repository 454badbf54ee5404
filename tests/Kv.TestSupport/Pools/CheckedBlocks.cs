using System.Buffers;

namespace Kv.Testing.Pools;

/// <summary>A memory pool for pipes over a <see cref="CheckedPool{T}"/>.</summary>
internal sealed class CheckedBlocks : MemoryPool<byte>
{
    private const int DefaultBytes = 4096;

    private readonly CheckedPool<byte> _arrays = new();

    public override int MaxBufferSize => Array.MaxLength;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => new Block(_arrays, _arrays.Rent(Math.Max(minBufferSize, DefaultBytes)));

    protected override void Dispose(bool disposing)
    {
        // It lives as long as the process.
    }

    private sealed class Block(CheckedPool<byte> pool, byte[] array) : IMemoryOwner<byte>
    {
        public Memory<byte> Memory => array;

        public void Dispose() => pool.Return(array);
    }
}
