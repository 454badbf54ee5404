using System.Globalization;
using System.Text;

namespace Kv.Actors.Extensions;

/// <summary>
/// UTF-8 encoding that rejects invalid strings. The default encoding substitutes a replacement character, so two different strings could become the same key.
/// </summary>
/// <remarks>This file is also compiled into the client assembly.</remarks>
internal static class StrictUtf8
{
    private static readonly UTF8Encoding _encoding = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Encodes a text.</summary>
    /// <exception cref="ArgumentException">The string has an unpaired surrogate.</exception>
    public static byte[] GetBytes(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        try
        {
            return _encoding.GetBytes(text);
        }
        catch (EncoderFallbackException failure)
        {
            throw new ArgumentException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The text has an unpaired surrogate (U+{(int)failure.CharUnknown:X4}) at index {failure.Index}: "
                        + $"was it cut in the middle of an emoji? Pass binary data as bytes."),
                nameof(text), failure);
        }
    }

    /// <summary>Validates a string that the protocol carries as a string field, and returns it.</summary>
    /// <exception cref="ArgumentException">The string has an unpaired surrogate.</exception>
    public static string Check(string text)
    {
        _ = GetBytes(text);
        return text;
    }
}
