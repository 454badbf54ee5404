using Google.Protobuf;

namespace Kv.Load.Capacity.Loads;

/// <summary>Numbered keys of 32 bytes below a prefix, which ends with a slash.</summary>
internal sealed class KeyPrefix(string prefix)
{
    public ByteString Start { get; } = ByteString.CopyFromUtf8(prefix);

    public ByteString End { get; } = ByteString.CopyFromUtf8($"{prefix[..^1]}0");

    /// <summary>Returns a key that sorts by its number.</summary>
    public ByteString Key(int number) => Padded($"{prefix}{number:D10}");

    /// <summary>Returns a key that is far from its predecessor. The factor is odd, so no two numbers share a key.</summary>
    public ByteString ScatteredKey(int number) => Padded($"{prefix}{unchecked((ulong)number * 0x9E3779B97F4A7C15):x16}");

    private static ByteString Padded(string key) => ByteString.CopyFromUtf8(key.PadRight(32, '-'));
}
