using Google.Protobuf;

namespace Kv.Chaos.Pressure.Store;

/// <summary>The names of the keys. Consul's API reaches all of them, and all their values are <see cref="Testing.TestValues"/>.</summary>
internal static class Keys
{
    /// <summary>Consul's API omits this part of a key.</summary>
    public const string ConsulPrefix = "consul/kv/";

    /// <summary>The keys that the load may change.</summary>
    public const string Prefix = ConsulPrefix + "p/";

    public const string LargePrefix = Prefix + "l", NewPrefix = Prefix + "n";

    /// <summary>The number of keys with a large value.</summary>
    public const int LargeCount = 16;

    public static string Stored(long number, int length) => $"{Prefix}k{number:D8}".PadRight(length, '-');

    public static string Large(long number) => $"{LargePrefix}{number % LargeCount:D2}";

    public static string New(long number, int length) => $"{NewPrefix}{number:D9}".PadRight(length, '-');

    /// <summary>Returns the end of the range of the keys with a prefix.</summary>
    public static string EndOf(string prefix) => $"{prefix[..^1]}{(char)(prefix[^1] + 1)}";

    public static ByteString ToBytes(this string key) => ByteString.CopyFromUtf8(key);
}
