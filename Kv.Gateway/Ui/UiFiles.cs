using System.Collections.Frozen;
using System.IO.Compression;
using System.Reflection;
using System.Security.Cryptography;
using Kv.Gateway.Http;

namespace Kv.Gateway.Ui;

/// <summary>Serves the web UI's files, which are embedded in this assembly. They are loaded and compressed on the first request.</summary>
internal sealed class UiFiles
{
    private const string Prefix = "ui/", First = "index.html";

    private readonly Lazy<FrozenDictionary<string, UiFile>> _files = new(static () =>
    {
        var assembly = typeof(UiFiles).Assembly;
        return assembly.GetManifestResourceNames().Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .ToFrozenDictionary(static name => name[Prefix.Length..].Replace('\\', '/'), name => UiFile.Read(assembly, name), StringComparer.Ordinal);
    });

    /// <summary>Serves a file.</summary>
    /// <param name="name">Its path below <see cref="UiPages.Root"/>; empty for the page itself.</param>
    public Task AnswerAsync(HttpContext http, string name)
    {
        if (!_files.Value.TryGetValue(name.Length == 0 ? First : name, out var file))
        {
            return TextResponses.NotFound(http);
        }

        if (!HttpMethods.IsHead(http.Request.Method) && !TextResponses.IsGet(http, out var refusal))
        {
            return refusal;
        }

        var headers = http.Response.Headers;
        headers.ETag = file.Tag;
        headers.Vary = "Accept-Encoding";
        headers.CacheControl = "no-cache";                     // always revalidate by ETag, because the member may be upgraded
        if (http.Request.Headers.IfNoneMatch.Any(tags => tags is not null && tags.Contains(file.Tag, StringComparison.Ordinal)))
        {
            http.Response.StatusCode = StatusCodes.Status304NotModified;
            return Task.CompletedTask;
        }

        var isCompressed = AcceptsGzip(http.Request);
        if (isCompressed)
        {
            headers.ContentEncoding = "gzip";
        }

        return TextResponses.Write(http, StatusCodes.Status200OK, file.Type, isCompressed ? file.Compressed : file.Decompress(), noSniff: true);
    }

    /// <summary>Whether the request accepts gzip encoding.</summary>
    public static bool AcceptsGzip(HttpRequest request) =>
        request.GetTypedHeaders().AcceptEncoding.Any(static one => one.Value.Equals("gzip", StringComparison.OrdinalIgnoreCase) && one.Quality != 0);

    /// <summary>A file of the web UI.</summary>
    /// <param name="Type">Its media type.</param>
    /// <param name="Tag">The ETag, a hash of the content.</param>
    /// <param name="Compressed">The content, compressed by gzip.</param>
    private sealed record UiFile(string Type, string Tag, byte[] Compressed)
    {
        public static UiFile Read(Assembly assembly, string resource)
        {
            using var content = assembly.GetManifestResourceStream(resource)!;
            using var hash = SHA256.Create();
            var compressed = new MemoryStream();
            using (var hashed = new CryptoStream(content, hash, CryptoStreamMode.Read))
            using (var gzip = new GZipStream(compressed, CompressionLevel.SmallestSize))
            {
                hashed.CopyTo(gzip);
            }

            return new UiFile(TypeOf(resource), $"W/\"{Convert.ToHexStringLower(hash.Hash.AsSpan(0, 8))}\"", compressed.ToArray());
        }

        public byte[] Decompress()
        {
            var plain = new MemoryStream();
            using var gzip = new GZipStream(new MemoryStream(Compressed), CompressionMode.Decompress);
            gzip.CopyTo(plain);
            return plain.ToArray();
        }

        private static string TypeOf(string name) => Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".svg" => "image/svg+xml",
            ".png" => "image/png",
            ".ico" => "image/x-icon",
            ".json" => "application/json",
            _ => "application/octet-stream",
        };
    }
}
