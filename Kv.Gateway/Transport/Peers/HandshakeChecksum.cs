using System.Globalization;
using System.Text;
using Kv.Persistence.Io;

namespace Kv.Gateway.Peers;

/// <summary>The checksum of the request for a stream, or of its response. A side that sends one also offers frames with checksums.</summary>
/// <remarks>
/// It is sent in two headers. With only one, a damaged header name would look like a release without checksums. The response's checksum includes the
/// request's as it arrived, so the caller also notices if both of its headers were lost.
/// <code>
///  request    CRC-32C of the path and of the values of the stream's headers, each followed by a line feed
///  response   CRC-32C of the request's checksum and of the status, each followed by a line feed, and of the body
/// </code>
/// </remarks>
internal static class HandshakeChecksum
{
    private const string Header = "X-Kv-Checksum", CopyHeader = "X-Kv-Repeated-Checksum";

    /// <summary>Computes the checksum of a request.</summary>
    public static string OfRequest(string path, IEnumerable<string> headerValues) => Of([path, .. headerValues], []);

    /// <summary>Computes the checksum of a response.</summary>
    /// <param name="ofRequest">The request's checksum; empty if it had none.</param>
    /// <param name="status">The HTTP status.</param>
    /// <param name="body">The reason for a refusal; empty for an upgrade.</param>
    public static string OfResponse(string ofRequest, int status, ReadOnlySpan<byte> body) =>
        Of([ofRequest, status.ToString(CultureInfo.InvariantCulture)], body);

    /// <summary>Writes a checksum with a function that adds a header.</summary>
    public static void Write(string checksum, Action<string, string> addHeader)
    {
        addHeader(Header, checksum);
        addHeader(CopyHeader, checksum);
    }

    /// <summary>Compares the checksum in a message's headers with the one that was computed from the message.</summary>
    /// <param name="computed">The checksum of what has arrived.</param>
    /// <param name="readHeader">Returns a header's value, or an empty string.</param>
    public static HandshakeCheck Verify(string computed, Func<string, string> readHeader)
    {
        var first = readHeader(Header);
        var copy = readHeader(CopyHeader);
        if (first.Length == 0 && copy.Length == 0)
        {
            return HandshakeCheck.Absent;
        }

        return first == computed && copy == computed ? HandshakeCheck.Matches : HandshakeCheck.Mismatch;
    }

    private static string Of(IEnumerable<string> lines, ReadOnlySpan<byte> body)
    {
        var text = Encoding.UTF8.GetBytes(string.Join('\n', lines) + '\n');
        var crc = Crc32C.Append(Crc32C.Compute(text), body);
        return crc.ToString("x8", CultureInfo.InvariantCulture);
    }
}

/// <summary>The results of <see cref="HandshakeChecksum.Verify"/>.</summary>
internal enum HandshakeCheck
{
    /// <summary>The sender knows no checksums: it is of release 0.4.0 or older, or no member.</summary>
    Absent,

    /// <summary>The message is intact.</summary>
    Matches,

    /// <summary>The message is damaged, and nothing in it may be used.</summary>
    Mismatch,
}
