using System.Collections.Specialized;
using System.Security.Cryptography;
using System.Text;
using System.Web;
using System.Xml.Linq;

namespace Kv.Testing.Network;

/// <summary>Reads S3's requests and writes its documents, for <see cref="FakeBucket"/>.</summary>
internal static class BucketProtocol
{
    /// <summary>Returns null for an operation that the bucket does not have.</summary>
    public static BucketRequest? Parse(HttpCall call)
    {
        var isHostStyle = call.Url.Host.StartsWith($"{FakeBucket.Name}.", StringComparison.Ordinal);
        var path = Uri.UnescapeDataString(call.Url.AbsolutePath);
        var parts = (isHostStyle ? FakeBucket.Name + path : path[1..]).Split('/', 2);
        var key = parts.ElementAtOrDefault(1) ?? "";
        var query = QueryOf(call);
        BucketRequestKind? kind = (call.Method, key) switch
        {
            _ when query["x-id"] is not null => null,          // AWS's SDKs add it, and some providers refuse it
            ("GET", "") when query["list-type"] == "2" => BucketRequestKind.List,
            ("POST", "") when call.Url.Query.StartsWith("?delete", StringComparison.Ordinal) => BucketRequestKind.DeleteMany,
            (_, "") => null,
            ("PUT", _) => BucketRequestKind.Put,
            ("GET", _) => BucketRequestKind.Get,
            ("DELETE", _) => BucketRequestKind.Delete,
            _ => null,
        };
        return kind is null
            ? null
            : new BucketRequest(kind.Value, query["prefix"] ?? key) { Bucket = parts[0], IsHostStyle = isHostStyle, Headers = call.Headers };
    }

    public static NameValueCollection QueryOf(HttpCall call) => HttpUtility.ParseQueryString(call.Url.Query);

    /// <summary>The keys in the body of DeleteObjects.</summary>
    public static IEnumerable<string> KeysToDelete(HttpCall call) =>
        XDocument.Load(new MemoryStream(call.Body)).Descendants().Where(static element => element.Name.LocalName == "Key").Select(static key => key.Value);

    /// <summary>Whether the body matches the checksums in the headers.</summary>
    public static bool HasRightChecksums(HttpCall call)
    {
#pragma warning disable CA5351 // S3 defines this header.
        return Matches("Content-MD5", MD5.HashData) && Matches("x-amz-checksum-sha256", SHA256.HashData);
#pragma warning restore CA5351

        bool Matches(string header, Func<byte[], byte[]> hash) =>
            !call.Headers.TryGetValue(header, out var sent) || sent == Convert.ToBase64String(hash(call.Body));
    }

    public static HttpAnswer Document(XElement root, int status = 200) =>
        new(status, Encoding.UTF8.GetBytes(root.ToString(SaveOptions.DisableFormatting)), "Content-Type: application/xml");

    public static HttpAnswer Error(BucketError error) => error.Code.Length > 0
        ? Document(new XElement("Error", new XElement("Code", error.Code), new XElement("Message", error.Message)), error.Status)
        : new HttpAnswer(error.Status, Encoding.UTF8.GetBytes(error.Message), "Content-Type: text/html");
}
