using Snappier;

namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>Decompresses the stream format of snappy-java, which differs from Snappy's standard framing.</summary>
/// <remarks><code>
///  8 bytes   0x82 "SNAPPY" 0
///  2 ints    versions
///  repeated  int length, and a Snappy block of that length
/// </code></remarks>
/// <param name="source">Positioned at the header, and not closed.</param>
internal sealed class SnappyInput(Stream source) : SequentialStream
{
    /// <summary>Far above the 32 KiB that ZooKeeper puts into a block.</summary>
    private const int MaxBlockBytes = 1 << 20;

    private const int HeaderBytes = 16;

    private readonly JuteInput _input = new(source);
    private ReadOnlyMemory<byte> _block;

    /// <summary>The first bytes of the format.</summary>
    public static ReadOnlySpan<byte> Magic => [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0];

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanWrite => false;

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <summary>Reads at least one byte.</summary>
    /// <exception cref="InvalidDataException">A block is damaged, or there are no more. The format has no end marker.</exception>
    public override int Read(Span<byte> buffer)
    {
        if (_input.Offset == 0)
        {
            _input.ReadBytes(HeaderBytes);
        }

        while (_block.IsEmpty)
        {
            _block = ReadBlock();
        }

        var length = Math.Min(buffer.Length, _block.Length);
        _block.Span[..length].CopyTo(buffer);
        _block = _block[length..];
        return length;
    }

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void Flush() => throw new NotSupportedException();

    private static int Checked(int length) =>
        length is >= 0 and <= MaxBlockBytes ? length : throw new InvalidDataException($"{length} is not a valid length of a Snappy block");

    private byte[] ReadBlock()
    {
        var compressed = _input.ReadBytes(Checked(_input.ReadInt()));
        Checked(Snappy.GetUncompressedLength(compressed));
        return Snappy.DecompressToArray(compressed);
    }
}
