using System.Buffers;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Http2;

/// <summary>
/// Buffers one response before it is sent: a short response in a reused buffer, a long response in pooled arrays that are queued without copying.
/// </summary>
/// <remarks>
/// Not thread-safe; one thread reuses it for all clients. Any allocation may fail, so each method first allocates, and only then changes the owner of an array.
/// </remarks>
internal sealed class DataWriter : IBufferWriter<byte>
{
    /// <summary>Size of a frame.</summary>
    private const int ShortBytes = FrameHead.MaxPayload;

    /// <summary>Below the large object heap threshold.</summary>
    private const int ArrayBytes = 64 * 1024;

    private readonly byte[] _short = new byte[ShortBytes];
    private readonly List<(byte[] Array, int Length)> _full = [];
    private byte[] _current;
    private int _written;                                      // into the current array
    private int _before;                                       // bytes in the full ones
    private IDeferredData? _rest;

    public DataWriter() => _current = _short;

    /// <summary>Number of written and deferred bytes.</summary>
    public int Length => _before + _written + (_rest?.Length ?? 0);

    /// <summary>Whether all of it is in <see cref="Short"/>.</summary>
    public bool IsShort => _current == _short && _rest is null;

    /// <summary>The bytes, if <see cref="IsShort"/>.</summary>
    public ReadOnlySpan<byte> Short => _short.AsSpan(0, _written);

    /// <summary>The data that is not encoded yet; null if there is none.</summary>
    public IDeferredData? Deferred => _rest;

    /// <summary>The start of the data, so that a prefix can be filled in at the end.</summary>
    public Span<byte> First => _full.Count > 0 ? _full[0].Array : _current;

    /// <summary>Starts a new response. Any remaining bytes are dropped.</summary>
    /// <param name="expected">Estimated size in bytes.</param>
    public void Begin(int expected)
    {
        Clear();
        if (expected > ShortBytes)
        {
            _current = Pool.Rent<byte>(Math.Min(expected, ArrayBytes));
        }
    }

    /// <inheritdoc/>
    public void Advance(int count) => _written += count;

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        MakeRoom(sizeHint);
        return _current.AsMemory(_written);
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0)
    {
        MakeRoom(sizeHint);
        return _current.AsSpan(_written);
    }

    /// <summary>Defers encoding of the remaining bytes until the client reads them. Nothing may be written afterwards.</summary>
    public void Defer(IDeferredData rest) => _rest = rest;

    /// <summary>Moves the bytes to the end of a queue, which takes ownership of the arrays. If this throws, the writer still has all of them.</summary>
    public void MoveTo(DataQueue queue)
    {
        queue.MakeRoom(_full.Count + 1);
        foreach (var (array, length) in _full)
        {
            queue.Add(array, length);
        }

        _full.Clear();
        if (_current == _short)
        {
            queue.Add(Short);
        }
        else
        {
            queue.Add(_current, _written);
        }

        if (_rest is not null)
        {
            queue.Add(_rest);
        }

        (_current, _written, _before, _rest) = (_short, 0, 0, null);
    }

    /// <summary>Copies the written bytes, without <see cref="Deferred"/>.</summary>
    public void CopyTo(IBufferWriter<byte> output)
    {
        foreach (var (array, length) in _full)
        {
            output.Write(array.AsSpan(0, length));
        }

        output.Write(_current.AsSpan(0, _written));
    }

    /// <summary>Drops the bytes.</summary>
    public void Clear()
    {
        var last = _current;
        (_current, _written, _before, _rest) = (_short, 0, 0, null);
        while (_full.Count > 0)
        {
            var array = _full[^1].Array;
            _full.RemoveAt(_full.Count - 1);                   // first, because the pool also allocates when it takes an array back
            PooledArrays.Return(array);
        }

        if (last != _short)
        {
            PooledArrays.Return(last);
        }
    }

    private void MakeRoom(int sizeHint)
    {
        if (_current.Length - _written >= Math.Max(sizeHint, 1))
        {
            return;
        }

        if (_current == _short)
        {
            var longer = PooledArrays.Rent(Math.Max(_written + sizeHint, ArrayBytes));
            Short.CopyTo(longer);
            _current = longer;
            return;
        }

        _full.EnsureCapacity(_full.Count + 1);
        var next = PooledArrays.Rent(Math.Max(sizeHint, ArrayBytes));
        _full.Add((_current, _written));
        (_before, _current, _written) = (_before + _written, next, 0);
    }
}
