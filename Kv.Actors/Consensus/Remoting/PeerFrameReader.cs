using System.Runtime.CompilerServices;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;

namespace Kv.Actors.Remoting;

/// <summary>Reads framed messages from a stream. From a <see cref="ChecksummedStream"/>, it returns only messages that it has verified.</summary>
/// <remarks>
/// Small messages are read in batches into one buffer. A larger message gets its own array, but only after it has filled the buffer, and that array grows as
/// data arrives. A sender that merely claims a large length therefore costs no memory.
/// </remarks>
/// <param name="stream">The stream; this must be its only reader.</param>
/// <param name="bufferBytes">Size of the buffer, at least <see cref="ChecksummedFrame.HeadBytes"/>.</param>
/// <param name="maxBytes">The maximum message size.</param>
/// <param name="shares">Whether messages are slices of the buffer, valid until the next call, instead of separate arrays.</param>
internal sealed class PeerFrameReader(Stream stream, int bufferBytes, int maxBytes, bool shares)
{
    private const int FirstLargeBytes = 4 << 20;
    private readonly byte[] _buffer = LargeArrays.Allocate(bufferBytes);
    private readonly ChecksummedStream? _checksummed = stream as ChecksummedStream;
    private readonly int _headBytes = stream is ChecksummedStream ? ChecksummedFrame.HeadBytes : PeerFrame.HeadBytes;
    private uint _previousCrc;
    private int _start;
    private int _end;
    private volatile bool _hasRead;

    /// <summary>Whether anything was read since the last call.</summary>
    public bool TakeHasRead()
    {
        var read = _hasRead;
        _hasRead = false;
        return read;
    }

    /// <summary>Reads the next message; an empty result means the end of the stream.</summary>
    /// <exception cref="InvalidDataException">The stream does not contain valid frames.</exception>
    /// <exception cref="IOException">The connection broke or ended within a message, or a checksum does not match.</exception>
    public ValueTask<ReadOnlyMemory<byte>> ReadAsync(CancellationToken cancel) =>
        TryTake(out var message) ? ValueTask.FromResult(message) : ReadMoreAsync(cancel);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadOnlyMemory<byte>> ReadMoreAsync(CancellationToken cancel)
    {
        while (true)
        {
            if (_end == _buffer.Length)
            {
                if (_start == 0)
                {
                    return await ReadLargeAsync(cancel).ConfigureAwait(false);
                }

                _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
                (_start, _end) = (0, _end - _start);
            }

            var count = await stream.ReadAsync(_buffer.AsMemory(_end), cancel).ConfigureAwait(false);
            if (count == 0)
            {
                return _start == _end ? default : throw new EndOfStreamException("the stream ended within a message");
            }

            _hasRead = true;
            _end += count;
            if (TryTake(out var message))
            {
                return message;
            }
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>> ReadLargeAsync(CancellationToken cancel)
    {
        var head = ReadHead();
        var length = head.Length;
        var message = LargeArrays.Allocate(Math.Min(length, FirstLargeBytes));
        var there = _end - _headBytes;
        _buffer.AsSpan(_headBytes, there).CopyTo(message);
        var crc = AppendCrc(0, message.AsSpan(0, there));
        (_start, _end) = (0, 0);
        while (there < length)
        {
            if (there == message.Length)
            {
                LargeArrays.Resize(ref message, (int)Math.Min(length, message.Length * 2L));
            }

            var count = await stream.ReadAsync(message.AsMemory(there), cancel).ConfigureAwait(false);
            if (count == 0)
            {
                throw new EndOfStreamException("the stream ended within a message");
            }

            _hasRead = true;
            crc = AppendCrc(crc, message.AsSpan(there, count));    // while the bytes are in the processor's cache
            there += count;
        }

        Accept(head, crc);
        return message;
    }

    private bool TryTake(out ReadOnlyMemory<byte> message)
    {
        message = default;
        while (_end - _start >= _headBytes)
        {
            var head = ReadHead();
            if (_end - _start - _headBytes < head.Length)
            {
                return false;
            }

            var found = _buffer.AsMemory(_start + _headBytes, head.Length);
            Accept(head, AppendCrc(0, found.Span));
            _start += _headBytes + head.Length;
            if (head.Length > 0)
            {
                message = shares ? found : found.ToArray();
                return true;
            }
        }

        if (_start == _end)
        {
            (_start, _end) = (0, 0);
        }

        return false;
    }

    /// <summary>Reads and checks the head at the start of the unread bytes, without consuming it.</summary>
    private FrameHead ReadHead()
    {
        var source = _buffer.AsSpan(_start, _headBytes);
        FrameHead head;
        if (_checksummed is null)
        {
            head = PeerFrame.ReadHead(source);
        }
        else if (!ChecksummedFrame.TryReadHead(source, _previousCrc, out head))
        {
            throw _checksummed.Mismatch("the head of a frame");
        }

        var length = (uint)head.Length;
        return length <= maxBytes ? head : throw new InvalidDataException($"a message of {length} bytes exceeds the limit of {maxBytes}");
    }

    private uint AppendCrc(uint crc, ReadOnlySpan<byte> bytes) => _checksummed is null ? 0 : Crc32C.Append(crc, bytes);

    /// <summary>Compares a message's checksum with the one in its head, and advances to the next frame.</summary>
    private void Accept(FrameHead head, uint messageCrc)
    {
        if (_checksummed is not null && messageCrc != head.MessageCrc)
        {
            throw _checksummed.Mismatch($"a message of {head.Length} bytes");
        }

        _previousCrc = head.HeadCrc;
    }
}
