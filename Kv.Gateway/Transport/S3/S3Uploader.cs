using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using Kv.Persistence.Objects;

namespace Kv.Gateway.S3;

/// <summary>Uploads the objects of one bucket, with the cheapest checksum that the bucket accepts. Thread-safe.</summary>
/// <remarks>
/// The signature covers the content's SHA-256, but a bucket with Object Lock also requires a checksum header. Amazon S3 takes the same hash in one. The only
/// header that all other servers take is Content-MD5, which costs a second pass. It is sent once it has made a server accept a put that it had refused.
/// </remarks>
internal sealed class S3Uploader(string bucket)
{
    private volatile bool _needsMd5;

    /// <summary>Creates or replaces an object.</summary>
    public async Task<bool> PutAsync(S3Client client, string key, ReadOnlyMemory<byte> content, ObjectCall call)
    {
        var hasMd5 = _needsMd5;
        try
        {
            await SendAsync(client, key, content, hasMd5, call).ConfigureAwait(false);
        }
        catch (AmazonS3Exception e) when (!hasMd5 && !client.IsAmazon && S3Refusal.Of(e) is { Status: HttpStatusCode.BadRequest, IsTemporary: false })
        {
            // Servers differ in the code and the words with which they ask for the header.
            call.Continue();
            await SendAsync(client, key, content, withMd5: true, call).ConfigureAwait(false);
            _needsMd5 = true;
        }

        return true;
    }

    [SuppressMessage("Security", "CA5351", Justification = "S3 prescribes MD5 for this header. The signature protects the content.")]
    private async Task SendAsync(S3Client client, string key, ReadOnlyMemory<byte> content, bool withMd5, ObjectCall call)
    {
        using var body = new UploadStream(content, call);
        var request = new PutObjectRequest
        {
            BucketName = bucket,
            Key = key,
            InputStream = body,
            AutoCloseStream = false,
            ContentType = "application/octet-stream",
            UseChunkEncoding = false,                          // many S3-compatible servers lack it, and it copies the body
        };

        var hash = SHA256.HashData(content.Span);
        request.Headers["x-amz-content-sha256"] = Convert.ToHexStringLower(hash);
        if (client.IsAmazon)
        {
            request.ChecksumSHA256 = Convert.ToBase64String(hash);
        }

        if (withMd5)
        {
            request.MD5Digest = Convert.ToBase64String(MD5.HashData(content.Span));
        }

        var response = await client.PutObjectAsync(request, call.Abandoned).ConfigureAwait(false);
        if (string.IsNullOrEmpty(response.ETag))
        {
            throw new IOException("the response has no ETag, so this is not an S3 server");
        }
    }
}
