using System.Buffers;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Collects a response in segments, so that a large response takes its own size in memory and is never copied to grow.</summary>
/// <param name="budget">Is asked before each allocation, and its refusal is thrown; null for a response that must not fail.</param>
internal sealed class ResponseBuffer(ResponseBudget? budget) : IBufferWriter<byte>
{
    /// <summary>Below the size of the large object heap. A response up to this size has one segment.</summary>
    private const int SegmentBytes = 64 * 1024;

    private Segment? _first, _last;
    private byte[] _current = [];
    private int _used;

    private long Length => _used + (_last is null ? 0 : _last.RunningIndex + _last.Memory.Length);

    /// <summary>Ends the response and returns it.</summary>
    public ReadOnlySequence<byte> Finish()
    {
        if (_first is null)
        {
            return new ReadOnlySequence<byte>(_current, 0, _used);
        }

        EndSegment();
        return new ReadOnlySequence<byte>(_first, 0, _last!, _last!.Memory.Length);
    }

    /// <inheritdoc/>
    public void Advance(int count) => _used += count;

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        var needed = Math.Max(1, sizeHint);
        if (_current.Length - _used >= needed)
        {
            return _current.AsMemory(_used);
        }

        if (budget?.TryGrowTo(Length + needed) == false)
        {
            throw budget.Refusal!;
        }

        if (_first is null && needed <= SegmentBytes - _used)
        {
            Array.Resize(ref _current, Math.Clamp(2 * _current.Length, _used + needed, SegmentBytes));
        }
        else
        {
            EndSegment();
            _current = LargeArrays.Allocate(Math.Max(needed, SegmentBytes));
        }

        return _current.AsMemory(_used);
    }

    private void EndSegment()
    {
        if (_used > 0)
        {
            // The JSON writer asks for room for the worst case, so an array can be mostly unused.
            var used = _current.AsMemory(0, _used);
            _last = new Segment(_used < _current.Length * 3L / 4 ? LargeArrays.CopyOf(used.Span) : used, _last);
            _first ??= _last;
        }

        (_current, _used) = ([], 0);
    }

    private sealed class Segment : ReadOnlySequenceSegment<byte>
    {
        public Segment(ReadOnlyMemory<byte> bytes, Segment? previous)
        {
            Memory = bytes;
            if (previous is not null)
            {
                RunningIndex = previous.RunningIndex + previous.Memory.Length;
                previous.Next = this;
            }
        }
    }
}
