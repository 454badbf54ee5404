using System.Buffers;

namespace Kv.Persistence.Incremental;

/// <summary>Reads and writes numbers in 7-bit groups, the lowest first, and revisions as the distance from the previous one.</summary>
/// <remarks><code>
///  revision   varint (main - previous main) * 2 + (1 if sub is not 0) | varint sub, if it is not 0
/// </code></remarks>
internal static class Varint
{
    private const int MaxBytes = 10;

    /// <summary>Appends a number.</summary>
    public static void Write(ArrayBufferWriter<byte> target, ulong value)
    {
        var span = target.GetSpan(MaxBytes);
        var at = 0;
        for (; value >= 0x80; value >>= 7)
        {
            span[at++] = (byte)(value | 0x80);
        }

        span[at++] = (byte)value;
        target.Advance(at);
    }

    /// <summary>Appends a revision that is not below <paramref name="previousMain"/>.</summary>
    public static void Write(ArrayBufferWriter<byte> target, RecordId id, long previousMain)
    {
        Write(target, ((ulong)(id.Main - previousMain) << 1) | (id.Sub == 0 ? 0UL : 1UL));
        if (id.Sub != 0)
        {
            Write(target, (ulong)id.Sub);
        }
    }

    /// <summary>Reads the number at <paramref name="at"/>, and moves past it.</summary>
    /// <exception cref="InvalidDataException">It is incomplete or too long.</exception>
    public static ulong Read(ReadOnlySpan<byte> bytes, ref int at)
    {
        var value = 0UL;
        for (var shift = 0; shift < 7 * MaxBytes && at < bytes.Length; shift += 7)
        {
            var next = bytes[at++];
            value |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }

        throw new InvalidDataException("a number is incomplete");
    }

    /// <summary>Reads a number from 0 to <paramref name="max"/>.</summary>
    /// <exception cref="InvalidDataException">It is malformed or larger.</exception>
    public static long Read(ReadOnlySpan<byte> bytes, ref int at, long max)
    {
        var value = Read(bytes, ref at);
        return value <= (ulong)Math.Max(0, max) ? (long)value : throw new InvalidDataException($"{value} is above {max}");
    }

    /// <summary>Reads a revision.</summary>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public static RecordId ReadId(ReadOnlySpan<byte> bytes, ref int at, long previousMain)
    {
        var step = Read(bytes, ref at);
        var hasSub = (step & 1) != 0;
        var sub = hasSub ? (int)Read(bytes, ref at, int.MaxValue) : 0;
        return new RecordId(previousMain + (long)(step >> 1), sub);
    }
}
