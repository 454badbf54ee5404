using System.Globalization;
using System.Text;

namespace Kv.Actors.Extensions;

/// <summary>UTF-8 that refuses what is no text. .NET's own writes a replacement for it, so that two texts became one key.</summary>
/// <remarks>The client has this file in its own assembly, too.</remarks>
internal static class StrictUtf8
{
    private static readonly UTF8Encoding _encoding = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Encodes a text.</summary>
    /// <exception cref="ArgumentException">It has half a surrogate pair.</exception>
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
                string.Create(CultureInfo.InvariantCulture, $"The text has an unpaired surrogate (U+{(int)failure.CharUnknown:X4}) at index {failure.Index}: was it cut in the middle of an emoji? Pass binary data as bytes."),
                nameof(text), failure);
        }
    }

    /// <summary>Returns a text that the protocol carries as text, if it is valid.</summary>
    /// <exception cref="ArgumentException">It has half a surrogate pair.</exception>
    public static string Check(string text)
    {
        _ = GetBytes(text);
        return text;
    }
}
