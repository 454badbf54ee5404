using System.Buffers;
using System.Text;

namespace Kv.Gateway.Http2;

/// <summary>Metadata whose names end in <c>-bin</c>: bytes in base64, with padding or without.</summary>
internal static class BinaryMetadata
{
    private static readonly SearchValues<char> _digits = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");

    /// <summary>Whether a field with this name is binary.</summary>
    public static bool IsName(ReadOnlySpan<byte> name) => name.EndsWith("-bin"u8);

    /// <summary>Decodes a value; false when it is not base64.</summary>
    public static bool TryDecode(string text, out byte[] bytes)
    {
        bytes = [];
        if (BadDigit(text) >= 0)
        {
            return false;
        }

        // Go ignores the unused bits of the last digit, which .NET refuses before padding. So the group is completed with zeros.
        var digits = text.TrimEnd('=');
        var wholeGroups = digits.PadRight((digits.Length + 3) & ~3, 'A');
        bytes = Convert.FromBase64String(wholeGroups)[..(digits.Length * 3 / 4)];
        return true;
    }

    /// <summary>Validates a field; returns grpc-go's error text, or null.</summary>
    public static string? Problem(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        var text = Encoding.Latin1.GetString(value);
        return Problem(text) is { } wrong
            ? $"malformed binary metadata {GoText.Quote(text)} in header {GoText.Quote(Encoding.Latin1.GetString(name))}: {wrong}"
            : null;
    }

    /// <summary>Validates a value; returns Go's error text, or null.</summary>
    public static string? Problem(string value) => BadDigit(value) is var at and >= 0 ? $"illegal base64 data at input byte {at}" : null;

    /// <summary>Returns the index of the first invalid character, or -1.</summary>
    private static int BadDigit(string text)
    {
        var digits = text.AsSpan().IndexOfAnyExcept(_digits);
        if (digits < 0)
        {
            return text.Length % 4 == 1 ? text.Length - 1 : -1;
        }

        // Padding is valid only at the end, and must complete a group of four characters.
        return text.Length % 4 == 0 && text.Length - digits <= 2 && text.AsSpan(digits).TrimStart('=').IsEmpty ? -1 : digits;
    }
}
