using System.Buffers;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Http2;

/// <summary>A FIFO queue of bytes in pooled arrays, optionally followed by data that is not encoded yet.</summary>
/// <param name="memory">The account that is charged for the queue; null if large items are never divided.</param>
internal sealed class DataQueue(ResponseMemory? memory = null)
{
    /// <summary>Bytes that are encoded at a time.</summary>
    private const int PartBytes = 64 * 1024;

    /// <summary>A part of this size has a large item, such as a value, which is encoded into one array.</summary>
    private const int LargePartBytes = 2 * PartBytes;

    [ThreadStatic]
    private static DataWriter? _encoder;

    private readonly Queue<(byte[] Array, int Length)> _arrays = new();
    private int _taken;                                        // bytes already taken from the first array
    private int _encoded;                                      // bytes in the arrays
    private IDeferredData? _rest;
    private bool _isBroken;                                    // a part of the deferred data is lost

    /// <summary>Number of queued bytes, including those not encoded yet.</summary>
    public int Length => _encoded + (_rest?.Length ?? 0);

    /// <summary>The size of the arrays with encoded bytes. Each is kept until its last byte is taken.</summary>
    public long ArrayBytes { get; private set; }

    /// <summary>Memory that the queue holds, in bytes.</summary>
    public long HeldBytes => ArrayBytes + (_rest?.HeldBytes ?? 0);

    /// <summary>Prepares the queue so that adding this many rented arrays cannot fail.</summary>
    public void MakeRoom(int arrays)
    {
        while (_rest is not null)
        {
            Encode();                                          // the deferred data comes first
        }

        _arrays.EnsureCapacity(_arrays.Count + arrays);
    }

    /// <summary>Adds the first <paramref name="length"/> bytes of a rented array, and takes ownership of it unless this throws.</summary>
    public void Add(byte[] rented, int length)
    {
        MakeRoom(1);
        _arrays.Enqueue((rented, length));
        _encoded += length;
        ArrayBytes += rented.Length;
    }

    /// <summary>Adds data that is encoded when it reaches the front of the queue.</summary>
    public void Add(IDeferredData rest)
    {
        MakeRoom(0);
        _rest = rest;
    }

    /// <summary>Adds a copy.</summary>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        MakeRoom(1);
        var copy = Pool.Rent<byte>(bytes.Length);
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

    /// <summary>Encodes the next part. A failure is final, because the deferred data has moved past items that were not queued.</summary>
    private void Encode()
    {
        if (_isBroken)
        {
            throw new IOException("An earlier part of the message could not be encoded.");
        }

        var rest = _rest!;
        var encoder = _encoder ??= new DataWriter();
        _rest = null;
        try
        {
            encoder.Begin(Math.Min(rest.Length, PartBytes));
            rest.WriteNext(encoder, PartBytes);
            if (encoder.Length >= LargePartBytes && memory?.IsPlentiful(encoder.Length) == false)
            {
                AddInSmallArrays(encoder);
            }
            else
            {
                encoder.MoveTo(this);
            }
        }
        catch
        {
            (_rest, _isBroken) = (rest, true);
            encoder.Clear();
            throw;
        }

        _rest = rest.Length > 0 ? rest : null;
    }

    /// <summary>Moves a writer's bytes into arrays that are freed one by one as the client reads them.</summary>
    private void AddInSmallArrays(DataWriter encoder)
    {
        var copy = new DataWriter();
        try
        {
            encoder.CopyTo(copy);
            copy.MoveTo(this);
        }
        finally
        {
            copy.Clear();
        }

        encoder.Clear();
    }

    private void Drop()
    {
        var array = _arrays.Dequeue().Array;
        ArrayBytes -= array.Length;
        _taken = 0;
        PooledArrays.Return(array);
    }
}
