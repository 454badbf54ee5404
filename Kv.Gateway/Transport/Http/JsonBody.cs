using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Http;

/// <summary>
/// Sends JSON documents so that each is one chunk of an HTTP/1.1 response, as in etcd: some clients of streams parse each chunk as a document.
/// </summary>
internal static class JsonBody
{
    /// <summary>Format of all JSON output: characters are not escaped unless necessary.</summary>
    public static readonly JsonWriterOptions Format = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    /// <summary>Sends a document, or a part of one that is very long.</summary>
    /// <param name="document">The document with its line end.</param>
    /// <param name="isOnly">Whether this is the whole body, so that Content-Length is set.</param>
    /// <param name="cancel">Cancelled when the client disconnects.</param>
    public static async Task SendAsync(HttpResponse response, ArrayBufferWriter<byte> document, bool isOnly, CancellationToken cancel)
    {
        if (isOnly && !response.HasStarted)
        {
            response.ContentLength = document.WrittenCount;
        }

        await response.BodyWriter.WriteAsync(document.WrittenMemory, cancel).ConfigureAwait(false);
    }

    /// <summary>Sends raw bytes in the same way, and counts them against the client's <see cref="ClientMemory"/> until it has read them.</summary>
    public static async Task SendCountedAsync(HttpContext http, ReadOnlyMemory<byte> body, bool isOnly)
    {
        if (isOnly && !http.Response.HasStarted)
        {
            http.Response.ContentLength = body.Length;
        }

        var memory = http.Features.Get<ClientMemory>();
        var held = 2L * body.Length;                           // the transport copies it
        memory?.Hold(held);
        try
        {
            if (memory is { IsEvicted: true })
            {
                http.Abort();                                  // at once: the response must not end normally without these bytes
                return;
            }

            await http.Response.BodyWriter.WriteAsync(body, http.RequestAborted).ConfigureAwait(false);
        }
        finally
        {
            memory?.Hold(-held);
        }

        if (http.Features.Get<IHttpResponseBodyFeature>() is not Http2PipelineRequest)
        {
            memory?.Take(body.Length);                         // the built-in HTTP/2 server counts its sent bytes itself
        }
    }
}
