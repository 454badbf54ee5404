using System.Diagnostics;
using System.Text;
using Kv.Testing;

namespace Kv.Load.Workloads;

/// <summary>Writes the few protobuf requests the workloads need, without a message object.</summary>
internal ref struct Message(Span<byte> buffer)
{
    private readonly Span<byte> _buffer = buffer;
    private int _length;

    /// <summary>The written bytes.</summary>
    public readonly ReadOnlySpan<byte> Written => _buffer[.._length];

    /// <summary>A bytes field; left out when empty, as proto3 does.</summary>
    public void Bytes(int field, scoped ReadOnlySpan<byte> value)
    {
        Varint(((ulong)field << 3) | 2);
        Varint((ulong)value.Length);
        value.CopyTo(_buffer[_length..]);
        _length += value.Length;
    }

    /// <summary>The key and the value of a put. The value is one of <see cref="TestValues"/>.</summary>
    /// <param name="began">A timestamp, from which watchers measure their delay; now by default.</param>
    public void Put(scoped ReadOnlySpan<byte> key, int valueBytes, long? began = null)
    {
        Bytes(1, key);
        Varint((2 << 3) | 2);
        Varint((ulong)valueBytes);
        TestValues.Fill(_buffer.Slice(_length, valueBytes), key, began ?? Stopwatch.GetTimestamp());
        _length += valueBytes;
    }

    /// <summary>An integer, bool or enum field.</summary>
    public void Number(int field, long value)
    {
        if (value != 0)
        {
            Varint((ulong)field << 3);
            Varint((ulong)value);
        }
    }

    private void Varint(ulong value)
    {
        for (; value >= 128; value >>= 7)
        {
            _buffer[_length++] = (byte)(value | 0x80);
        }

        _buffer[_length++] = (byte)value;
    }
}

/// <summary>Creates keys of equal length from a number: <c>prefix</c> and ten digits.</summary>
internal static class Keys
{
    /// <summary>Writes the key's bytes into <paramref name="into"/>; returns what was written.</summary>
    public static ReadOnlySpan<byte> Write(Span<byte> into, string prefix, long number)
    {
        var length = Encoding.ASCII.GetBytes(prefix, into);
        for (var digit = 9; digit >= 0; digit--)
        {
            into[length + digit] = (byte)('0' + (number % 10));
            number /= 10;
        }

        return into[..(length + 10)];
    }

    /// <summary>Writes a key as etcd's <c>benchmark --sequential-keys --key-size=16</c> does: 16 bytes that begin with the number as a signed varint.</summary>
    /// <remarks>The lowest bits come first, so that successive keys are far apart in the order of keys.</remarks>
    public static ReadOnlySpan<byte> WriteScattered(Span<byte> into, long number)
    {
        into[..16].Clear();
        var (rest, at) = ((ulong)number << 1, 0);
        for (; rest >= 128; rest >>= 7)
        {
            into[at++] = (byte)(rest | 0x80);
        }

        into[at] = (byte)rest;
        return into[..16];
    }

    /// <summary>Whether a key has one of these two forms. A prefix ends with a slash.</summary>
    public static bool IsOwn(ReadOnlySpan<byte> key)
    {
        var isNumbered = key.Length > 10 && key[^11] == '/' && !key[^10..].ContainsAnyExceptInRange((byte)'0', (byte)'9');
        var isScattered = key.Length == 16 && !key[8..].ContainsAnyExcept((byte)0);
        return isNumbered || isScattered;
    }

    /// <summary>Reads one varint, for the few response fields that matter here.</summary>
    public static ulong ReadVarint(ref ReadOnlySpan<byte> from)
    {
        ulong value = 0;
        for (var shift = 0; ; shift += 7)
        {
            var next = from[0];
            from = from[1..];
            value |= (ulong)(next & 0x7f) << shift;
            if (next < 128)
            {
                return value;
            }
        }
    }
}
