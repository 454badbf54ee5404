using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;

namespace Kv.Testing;

/// <summary>Values for loads, which differ for each key and write, and which a reader can check byte for byte without knowing what was written.</summary>
/// <remarks>
/// <code>
///  offset  size  field
///       0     8  write     any number that the writer chooses, big-endian; only in values of 16 bytes or more
///       8     n  pattern   an arithmetic sequence of 64-bit words, seeded with the key, the write and the length
/// </code>
/// No word repeats, so a part that is moved, or that comes from another value, is found. The values do not compress.
/// </remarks>
internal static class TestValues
{
    private const int WordBytes = sizeof(ulong), LeastBytesWithWrite = 2 * WordBytes;

    public static byte[] Create(ReadOnlySpan<byte> key, int length, long write = 0)
    {
        var value = new byte[length];
        Fill(value, key, write);
        return value;
    }

    public static byte[] Create(string key, int length, long write = 0) => Create(Encoding.UTF8.GetBytes(key), length, write);

    /// <summary>Returns a value in base64, for protocols and clients that take text. The length is rounded down to a multiple of four.</summary>
    public static string CreateText(string key, int length, long write = 0) => Convert.ToBase64String(Create(key, length / 4 * 3, write));

    public static void Fill(Span<byte> value, ReadOnlySpan<byte> key, long write)
    {
        var pattern = value;
        if (value.Length >= LeastBytesWithWrite)
        {
            BinaryPrimitives.WriteInt64BigEndian(value, write);
            pattern = value[WordBytes..];
        }

        var (word, step) = Seed(key, value);
        foreach (ref var target in MemoryMarshal.Cast<byte, ulong>(pattern))
        {
            target = word;
            word += step;
        }

        var rest = pattern[^(pattern.Length % WordBytes)..];
        BytesOf(in word)[..rest.Length].CopyTo(rest);
    }

    /// <summary>Returns the number that the writer chose; 0 for a value that is too short for one.</summary>
    public static long WriteOf(ReadOnlySpan<byte> value) => value.Length >= LeastBytesWithWrite ? BinaryPrimitives.ReadInt64BigEndian(value) : 0;

    /// <summary>Whether a value is one that <see cref="Fill"/> writes for this key. An empty value is not.</summary>
    public static bool Matches(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var pattern = value.Length >= LeastBytesWithWrite ? value[WordBytes..] : value;
        var (word, step) = Seed(key, value);
        var difference = 0UL;
        foreach (var found in MemoryMarshal.Cast<byte, ulong>(pattern))
        {
            difference |= found ^ word;
            word += step;
        }

        var rest = pattern[^(pattern.Length % WordBytes)..];
        return !value.IsEmpty && difference == 0 && BytesOf(in word).StartsWith(rest);
    }

    /// <exception cref="InvalidDataException">The value was not written for this key.</exception>
    public static void Check(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!Matches(key, value))
        {
            var offset = value.CommonPrefixLength(Create(key, value.Length, WriteOf(value)));
            throw new InvalidDataException($"The value of {Encoding.UTF8.GetString(key)} is wrong from byte {offset} of {value.Length}.");
        }
    }

    /// <inheritdoc cref="Check(ReadOnlySpan{byte}, ReadOnlySpan{byte})"/>
    public static void Check(string key, ReadOnlySpan<byte> value) => Check(Encoding.UTF8.GetBytes(key), value);

    /// <summary>Checks a value of <see cref="CreateText"/>.</summary>
    /// <exception cref="InvalidDataException">The value was not written for this key.</exception>
    public static void CheckText(string key, string text)
    {
        var value = new byte[text.Length / 4 * 3];
        var isWhole = Convert.TryFromBase64String(text, value, out var length) && length == value.Length;
        Check(key, isWhole ? value : []);
    }

    private static ReadOnlySpan<byte> BytesOf(in ulong word) => MemoryMarshal.AsBytes(new ReadOnlySpan<ulong>(in word));

    private static (ulong First, ulong Step) Seed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var hash = Mix(((ulong)key.Length << 32) | (uint)value.Length) ^ (ulong)WriteOf(value);
        foreach (var word in MemoryMarshal.Cast<byte, ulong>(key))
        {
            hash = Mix(hash) ^ word;
        }

        hash = Mix(hash);
        foreach (var last in key[^(key.Length % WordBytes)..])
        {
            hash = BitOperations.RotateLeft(hash, 8) ^ last;
        }

        var first = Mix(hash);
        return (first, Mix(first) | 1);
    }

    /// <summary>The output function of SplitMix64.</summary>
    private static ulong Mix(ulong bits)
    {
        bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9;
        bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EB;
        return bits ^ (bits >> 31);
    }
}
