using System.Globalization;
using System.Net;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>An id of the <c>ip</c> scheme: an IPv4 or IPv6 address, optionally with the number of bits that must match.</summary>
internal readonly record struct AddressRange(byte[] Address, int Bits)
{
    /// <summary>Returns null for an invalid id.</summary>
    public static AddressRange? Parse(string id)
    {
        var parts = id.Split('/', 2);
        if ((parts[0].Contains(':', StringComparison.Ordinal) ? ParseV6(parts[0]) : ParseV4(parts[0])) is not { } address)
        {
            return null;
        }

        var bits = address.Length * 8;
        var prefixBits = parts.Length == 1 ? bits : ParseNumber(parts[1], bits);
        return prefixBits is { } prefix ? new AddressRange(address, prefix) : null;
    }

    public bool Contains(byte[] other)
    {
        var (whole, rest) = Math.DivRem(Bits, 8);
        return other.Length == Address.Length && other.AsSpan(0, whole).SequenceEqual(Address.AsSpan(0, whole))
            && (rest == 0 || (other[whole] ^ Address[whole]) >> (8 - rest) == 0);
    }

    /// <summary>Requires four decimal numbers. <see cref="IPAddress"/> would also accept <c>10.1</c>, and read <c>010</c> as octal.</summary>
    private static byte[]? ParseV4(string text) => text.Split('.') is { Length: 4 } parts && Array.TrueForAll(parts, static part => ParseNumber(part, 255) >= 0)
        ? Array.ConvertAll(parts, static part => (byte)ParseNumber(part, 255).GetValueOrDefault())
        : null;

    private static byte[]? ParseV6(string text) =>
        text.All(static character => char.IsAsciiHexDigit(character) || character is ':' or '.') && IPAddress.TryParse(text, out var address)
            ? address.GetAddressBytes()
            : null;

    private static int? ParseNumber(string text, int max) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && number >= 0 && number <= max ? number : null;
}
