namespace Kv.Gateway.Http2;

/// <summary>A byte queue over pooled arrays; it holds no memory while it is empty.</summary>
internal sealed class PooledBuffer : IDisposable
{
    private const int FirstBytes = 1024;

    /// <summary>Larger arrays are left to the garbage collector, because the pool would keep them permanently.</summary>
    private const int LargestKept = 1024 * 1024;
    private byte[] _bytes = [];
    private int _from;

    /// <summary>Number of unread bytes.</summary>
    public int Length { get; private set; }

    /// <summary>The unread bytes; valid until the next call.</summary>
    public ReadOnlyMemory<byte> Unread => _bytes.AsMemory(_from, Length);

    /// <summary>Appends <paramref name="length"/> bytes, to be filled at once.</summary>
    public Span<byte> Next(int length)
    {
        if (_bytes.Length - _from - Length < length)
        {
            MakeRoom(length);
        }

        Length += length;
        return _bytes.AsSpan(_from + Length - length, length);
    }

    /// <summary>Appends <paramref name="bytes"/>.</summary>
    public void Write(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Next(bytes.Length));

    /// <summary>Removes the first <paramref name="length"/> unread bytes.</summary>
    public void Take(int length)
    {
        _from += length;
        Length -= length;
        if (Length == 0)
        {
            Dispose();
        }
    }

    /// <summary>Returns the memory, unread bytes included.</summary>
    public void Dispose()
    {
        Length = 0;
        Replace([]);
    }

    private void MakeRoom(int length)
    {
        var larger = PooledArrays.Rent(Math.Max(FirstBytes, Math.Max(Length + length, 2 * Length)));
        Unread.Span.CopyTo(larger);
        Replace(larger);
    }

    /// <summary>Returns the old array last, because the pool also allocates when it takes an array back, and may fail.</summary>
    private void Replace(byte[] bytes)
    {
        var old = _bytes;
        (_bytes, _from) = (bytes, 0);
        if (old.Length is > 0 and <= LargestKept)
        {
            PooledArrays.Return(old);
        }
    }
}
