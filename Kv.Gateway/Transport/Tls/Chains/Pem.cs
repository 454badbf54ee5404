using System.Text;

namespace Kv.Gateway.Tls.Chains;

/// <summary>A block of a PEM file.</summary>
/// <param name="Label">Such as <c>CERTIFICATE</c>.</param>
/// <param name="IsEncrypted">Whether its headers mark the content as encrypted, as in legacy OpenSSL keys.</param>
/// <param name="Bytes">The content, DER; empty when it is damaged or cut off.</param>
internal readonly record struct PemBlock(string Label, bool IsEncrypted, byte[] Bytes);

/// <summary>Reads PEM files leniently: with text around the blocks, any line endings, spaces, headers, byte order marks, and in UTF-16.</summary>
/// <remarks>.NET's <c>PemEncoding</c> skips blocks with headers, and does not accept a byte order mark before the first block.</remarks>
internal static class Pem
{
    private const string Begin = "-----BEGIN ", End = "-----END ", Dashes = "-----";

    /// <summary>Whether a file is DER rather than text. Every DER format read here begins with a SEQUENCE.</summary>
    public static bool IsBinary(ReadOnlySpan<byte> file) => file is [0x30, >= 0x80, ..];

    /// <summary>Decodes a file as its byte order mark says, or else as UTF-8. The marks of files that were appended to it become line breaks.</summary>
    public static string ReadText(byte[] file)
    {
        using var reader = new StreamReader(new MemoryStream(file), Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        return reader.ReadToEnd().Replace('\uFEFF', '\n');
    }

    /// <summary>The blocks of a file in their order.</summary>
    public static List<PemBlock> Read(byte[] file)
    {
        var text = ReadText(file);
        var blocks = new List<PemBlock>();
        for (var at = text.IndexOf(Begin, StringComparison.Ordinal); at >= 0; at = text.IndexOf(Begin, at, StringComparison.Ordinal))
        {
            at += Begin.Length;
            var labelEnd = text.IndexOf(Dashes, at, StringComparison.Ordinal);
            if (labelEnd < 0)
            {
                break;
            }

            var label = text[at..labelEnd];
            var content = labelEnd + Dashes.Length;
            var end = text.IndexOf($"{End}{label}{Dashes}", content, StringComparison.Ordinal);
            blocks.Add(end < 0 ? new PemBlock(label, IsEncrypted: false, []) : Decode(label, text[content..end]));
            at = Math.Max(end, content);
        }

        return blocks;
    }

    /// <summary>Decodes the text between BEGIN and END: optional headers up to an empty line, then base64.</summary>
    private static PemBlock Decode(string label, string content)
    {
        var lines = content.Split('\n', StringSplitOptions.TrimEntries).SkipWhile(static line => line.Length == 0).ToList();
        var hasHeaders = lines.Count > 0 && lines[0].Contains(':', StringComparison.Ordinal);
        var isEncrypted = hasHeaders
            && lines.Any(static line => line.StartsWith("Proc-Type:", StringComparison.Ordinal) && line.EndsWith("ENCRYPTED", StringComparison.Ordinal));
        var buffer = new byte[content.Length];
        var isWhole = Convert.TryFromBase64String(string.Concat(hasHeaders ? lines.SkipWhile(static line => line.Length > 0) : lines), buffer, out var length);
        return new PemBlock(label, isEncrypted, isWhole ? buffer[..length] : []);
    }
}
