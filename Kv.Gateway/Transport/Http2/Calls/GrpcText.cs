using System.Text;

namespace Kv.Gateway.Http2.Calls;

/// <summary>Texts as gRPC's headers carry them.</summary>
internal static class GrpcText
{
    /// <summary>Longest text of a status: some repeat what a client sent, which may be megabytes.</summary>
    public const int MaxLength = 4096;

    /// <summary>Whether a content type is gRPC's: <c>application/grpc</c>, <c>application/grpc+proto</c>.</summary>
    public static bool IsGrpcType(string? type) =>
        type is not null && type.StartsWith(GrpcHeaders.ContentType, StringComparison.OrdinalIgnoreCase)
        && (type.Length == GrpcHeaders.ContentType.Length || type[GrpcHeaders.ContentType.Length] is '+' or ';');

    /// <summary>Cuts a text off at <see cref="MaxLength"/>.</summary>
    public static string Shorten(string text) => text.Length > MaxLength ? text[..MaxLength] : text;

    /// <summary>UTF-8 with everything outside 0x20..0x7e, and <c>%</c>, as <c>%XX</c>; cut off at <see cref="MaxLength"/>.</summary>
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
