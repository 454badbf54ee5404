using System.Runtime.CompilerServices;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Remoting;

/// <summary>Reads framed messages from a stream.</summary>
/// <remarks>
/// Small messages are read in batches into one buffer. A larger message gets its own array, but only after it has filled the buffer, and that array grows as
/// data arrives. A sender that merely claims a large length therefore costs no memory.
/// </remarks>
/// <param name="stream">The stream; this must be its only reader.</param>
/// <param name="bufferBytes">Size of the buffer, at least <see cref="PeerFrame.HeadBytes"/>.</param>
/// <param name="maxBytes">The maximum message size.</param>
/// <param name="shares">Whether messages are slices of the buffer, valid until the next call, instead of separate arrays.</param>
internal sealed class PeerFrameReader(Stream stream, int bufferBytes, int maxBytes, bool shares)
{
    private const int FirstLargeBytes = 4 << 20;
    private readonly byte[] _buffer = LargeArrays.Allocate(bufferBytes);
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
    /// <exception cref="IOException">The connection broke, or ended within a message.</exception>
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
        var length = PeerFrame.ReadHead(_buffer, maxBytes);
        var message = LargeArrays.Allocate(Math.Min(length, FirstLargeBytes));
        var there = _end - PeerFrame.HeadBytes;
        _buffer.AsSpan(PeerFrame.HeadBytes, there).CopyTo(message);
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
            there += count;
        }

        return message;
    }

    private bool TryTake(out ReadOnlyMemory<byte> message)
    {
        message = default;
        while (_end - _start >= PeerFrame.HeadBytes)
        {
            var length = PeerFrame.ReadHead(_buffer.AsSpan(_start), maxBytes);
            if (_end - _start - PeerFrame.HeadBytes < length)
            {
                return false;
            }

            var found = _buffer.AsMemory(_start + PeerFrame.HeadBytes, length);
            _start += PeerFrame.HeadBytes + length;
            if (length > 0)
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
}
