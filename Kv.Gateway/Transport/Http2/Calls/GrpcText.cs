using System.Text;

namespace Kv.Gateway.Http2.Calls;

/// <summary>Encodes text for gRPC headers.</summary>
internal static class GrpcText
{
    /// <summary>Maximum length of a status text. Some texts quote the client's input, which may be megabytes.</summary>
    public const int MaxLength = 4096;

    /// <summary>Whether a content type is gRPC's: <c>application/grpc</c>, <c>application/grpc+proto</c>.</summary>
    public static bool IsGrpcType(string? type) =>
        type is not null && type.StartsWith(GrpcHeaders.ContentType, StringComparison.OrdinalIgnoreCase)
        && (type.Length == GrpcHeaders.ContentType.Length || type[GrpcHeaders.ContentType.Length] is '+' or ';');

    /// <summary>Truncates a text to <see cref="MaxLength"/>.</summary>
    public static string Shorten(string text) => text.Length > MaxLength ? text[..MaxLength] : text;

    /// <summary>Percent-encodes <c>%</c> and all UTF-8 bytes outside 0x20..0x7e, after truncating to <see cref="MaxLength"/>.</summary>
    public static string Encode(string text)
    {
        text = Shorten(text);
        if (text.All(static c => c is >= ' ' and <= '~' and not '%'))
        {
            return text;
        }

        var encoded = new StringBuilder(text.Length + 16);
        foreach (var b in Encoding.UTF8.GetBytes(text))
        {
            if (b is >= 0x20 and <= 0x7e and not (byte)'%')
            {
                encoded.Append((char)b);
            }
            else
            {
                encoded.Append('%').Append(b.ToString("X2", System.Globalization.CultureInfo.InvariantCulture));
            }
        }

        return encoded.ToString();
    }
}
