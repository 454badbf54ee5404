namespace Kv.Actors.Model;

/// <summary>Decodes padded base64 as Go and Java do: the unused bits of the last digit are ignored. .NET refuses them unless they are zero.</summary>
/// <remarks>Members of all releases must also decode the password hashes in the log alike.</remarks>
internal static class Base64Text
{
    private const string Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    /// <summary>Decodes a text, and skips white space. Returns false if it is not base64, or does not fit.</summary>
    public static bool TryDecode(string text, Span<byte> bytes, out int length)
    {
        if (Convert.TryFromBase64String(text, bytes, out length))
        {
            return true;
        }

        var last = text.AsSpan().LastIndexOfAnyExcept("= \t\r\n");
        var padding = text.AsSpan(last + 1).Count('=');
        var digit = last < 0 ? -1 : Digits.IndexOf(text[last], StringComparison.Ordinal);
        if (digit < 0 || padding is not (1 or 2))
        {
            return false;
        }

        var unusedBits = 2 * padding;
        var corrected = text.ToCharArray();
        corrected[last] = Digits[digit >> unusedBits << unusedBits];
        return Convert.TryFromBase64Chars(corrected, bytes, out length);
    }
}
