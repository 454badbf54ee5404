using System.Buffers;

namespace Kv.Gateway.Http2;

/// <summary>A FIFO queue of bytes in pooled arrays, optionally followed by data that is not encoded yet.</summary>
internal sealed class DataQueue
{
    /// <summary>Bytes that are encoded at a time.</summary>
    private const int PartBytes = 64 * 1024;

    [ThreadStatic]
    private static DataWriter? _encoder;

    private readonly Queue<(byte[] Array, int Length)> _arrays = new();
    private int _taken;                                        // bytes already taken from the first array
    private int _encoded;                                      // bytes in the arrays
    private IDeferredData? _rest;

    /// <summary>Number of queued bytes, including those not encoded yet.</summary>
    public int Length => _encoded + (_rest?.Length ?? 0);

    /// <summary>The size of the arrays with encoded bytes. Each is kept until its last byte is taken.</summary>
    public long ArrayBytes { get; private set; }

    /// <summary>Memory that the queue holds, in bytes.</summary>
    public long HeldBytes => _encoded + (_rest?.HeldBytes ?? 0);

    /// <summary>Adds the first <paramref name="length"/> bytes of a rented array, and takes ownership of it.</summary>
    public void Add(byte[] rented, int length)
    {
        while (_rest is not null)
        {
            Encode();                                          // the deferred data comes first
        }

        Enqueue(rented, length);
    }

    /// <summary>Adds data that is encoded when it reaches the front of the queue.</summary>
    public void Add(IDeferredData rest)
    {
        while (_rest is not null)
        {
            Encode();
        }

        _rest = rest;
    }

    /// <summary>Adds a copy.</summary>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        var copy = ArrayPool<byte>.Shared.Rent(bytes.Length);
        bytes.CopyTo(copy);
        Add(copy, bytes.Length);
    }

    /// <summary>Moves the first <paramref name="count"/> bytes into <paramref name="output"/>.</summary>
    public void MoveTo(IBufferWriter<byte> output, int count)
    {
        while (count > 0)
        {
            if (_arrays.Count == 0)
            {
                Encode();
            }

            var (array, length) = _arrays.Peek();
            var part = Math.Min(count, length - _taken);
            output.Write(array.AsSpan(_taken, part));
            (_taken, _encoded, count) = (_taken + part, _encoded - part, count - part);
            if (_taken == length)
            {
                Drop();
            }
        }
    }

    /// <summary>Empties the queue and returns its arrays to the pool.</summary>
    public void Clear()
    {
        while (_arrays.Count > 0)
        {
            Drop();
        }

        (_encoded, _rest) = (0, null);
    }

    private void Encode()
    {
        var (rest, encoder) = (_rest!, _encoder ??= new DataWriter());
        encoder.Begin(Math.Min(rest.Length, PartBytes));
        rest.WriteNext(encoder, PartBytes);
        _rest = null;
        encoder.MoveTo(this);
        _rest = rest.Length > 0 ? rest : null;
    }

    private void Enqueue(byte[] rented, int length)
    {
        _arrays.Enqueue((rented, length));
        _encoded += length;
        ArrayBytes += rented.Length;
    }

    private void Drop()
    {
        var array = _arrays.Dequeue().Array;
        ArrayBytes -= array.Length;
        PooledArrays.Return(array);
        _taken = 0;
    }
}
