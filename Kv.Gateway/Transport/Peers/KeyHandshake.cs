using System.Buffers.Text;
using System.Security.Cryptography;

namespace Kv.Gateway.Peers;

/// <summary>One request at a peer URL, in which caller and listener prove their keys to each other without another round trip.</summary>
/// <remarks>
/// <code>
///  request    the caller's key, its nonce, and the URL that it calls. A request for a page is also signed
///  response   the listener's key and nonce, and its signature of the request, the status, that nonce and the body
///  stream     begins with the caller's signature of the request and the listener's nonce: 64 bytes
/// </code>
/// The signatures cover the URL and the member that is called, so that a listener cannot pass a call on to another member. A side without a key,
/// such as release 0.5.0, ignores the headers, and the stream then begins with its frames.
/// </remarks>
/// <param name="CallerKey">The public key that the caller has named; empty for none.</param>
/// <param name="Target">The peer URL that the caller has connected to.</param>
/// <param name="Request">The part of the request that is signed.</param>
internal sealed record KeyHandshake(string CallerKey, string Target, string Request)
{
    private const string KeyHeader = "X-Kv-Key", NonceHeader = "X-Kv-Nonce", TargetHeader = "X-Kv-Target", SignatureHeader = "X-Kv-Signature";

    /// <summary>Adds the caller's headers to a request that has all its other headers.</summary>
    public static KeyHandshake Begin(HttpRequestMessage request, PeerKey key, string url)
    {
        request.Headers.Add(KeyHeader, key.Public);
        request.Headers.Add(NonceHeader, NewNonce());
        request.Headers.Add(TargetHeader, Uri.EscapeDataString(url));
        return Read(request.RequestUri!.AbsolutePath, name => request.Headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : "");
    }

    /// <summary>Reads the caller's headers.</summary>
    public static KeyHandshake Read(HttpRequest request) => Read(request.Path.Value ?? "", name => request.Headers[name].ToString());

    /// <summary>Returns a header of a response, or an empty string.</summary>
    public static string HeaderOf(HttpResponseMessage response, string name) =>
        response.Headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : "";

    /// <summary>Signs the request for a page. The listener could repeat it, but only at the same URL.</summary>
    public void SignPageRequest(HttpRequestMessage request, PeerKey key) =>
        request.Headers.Add(SignatureHeader, Base64Url.EncodeToString(key.Sign(PageText)));

    /// <summary>Whether the caller has signed its request for a page.</summary>
    public bool IsSigned(HttpRequest request) => Verify(CallerKey, PageText, request.Headers[SignatureHeader].ToString());

    /// <summary>Adds the listener's proof to a response, if the caller has a key.</summary>
    /// <returns>The nonce that the caller has to sign; null if it has no key.</returns>
    public string? Answer(HttpResponse response, PeerKey key, int status, ReadOnlySpan<byte> body)
    {
        if (CallerKey.Length == 0)
        {
            return null;
        }

        var nonce = NewNonce();
        response.Headers[KeyHeader] = key.Public;
        response.Headers[NonceHeader] = nonce;
        response.Headers[SignatureHeader] = Base64Url.EncodeToString(key.Sign(ResponseText(status, nonce, body)));
        return nonce;
    }

    /// <summary>Returns the fingerprint of the key that the listener has proved; empty if it has none.</summary>
    /// <exception cref="IOException">Its signature is wrong.</exception>
    public string VerifyAnswer(HttpResponseMessage response, ReadOnlySpan<byte> body)
    {
        var key = HeaderOf(response, KeyHeader);
        var text = ResponseText((int)response.StatusCode, HeaderOf(response, NonceHeader), body);
        return key.Length == 0 || Verify(key, text, HeaderOf(response, SignatureHeader))
            ? PeerKey.FingerprintOf(key)
            : throw new IOException($"{Target}: the signature of its response is wrong");
    }

    /// <summary>Begins the stream of a listener that has a key.</summary>
    public ValueTask ProveAsync(Stream stream, HttpResponseMessage response, PeerKey key, CancellationToken cancel) =>
        stream.WriteAsync(key.Sign(StreamText(HeaderOf(response, NonceHeader))), cancel);

    /// <summary>Reads the beginning of a stream, and returns whether it proves the caller's key.</summary>
    public async Task<bool> IsProvedAsync(Stream stream, string nonce, CancellationToken cancel)
    {
        var signature = new byte[PeerKey.SignatureBytes];
        await stream.ReadExactlyAsync(signature, cancel).ConfigureAwait(false);
        return PeerKey.Verify(CallerKey, StreamText(nonce), signature);
    }

    private string PageText => $"page\n{Request}";

    private static KeyHandshake Read(string path, Func<string, string> readHeader)
    {
        string[] signed = [.. PeerApplication.HeadHeaders, KeyHeader, NonceHeader, TargetHeader];
        var request = string.Join('\n', signed.Select(readHeader).Prepend(path));
        return new KeyHandshake(readHeader(KeyHeader), Uri.UnescapeDataString(readHeader(TargetHeader)), request);
    }

    private static string NewNonce() => RandomNumberGenerator.GetHexString(32);

    private static bool Verify(string key, string text, string signature) =>
        Base64Url.IsValid(signature) && PeerKey.Verify(key, text, Base64Url.DecodeFromChars(signature));

    private string ResponseText(int status, string nonce, ReadOnlySpan<byte> body) =>
        FormattableString.Invariant($"response\n{Request}\n{status}\n{nonce}\n{Convert.ToHexString(body)}");

    private string StreamText(string nonce) => $"stream\n{Request}\n{nonce}";
}
