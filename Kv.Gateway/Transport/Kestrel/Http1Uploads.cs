using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Lets an HTTP/1.1 request with a large body wait in the <see cref="UploadQueue"/>. The rest of its body stays with the client meanwhile.</summary>
internal static class Http1Uploads
{
    /// <summary>A JSON body is held as it was received, as text, and as a message.</summary>
    private const int Copies = 3;

    /// <summary>The middleware. It passes the <see cref="Upload"/> on as a feature.</summary>
    /// <param name="maxBytes">The most that counts of a body, because a longer one is refused or streamed.</param>
    public static RequestDelegate Use(RequestDelegate next, long maxBytes) => http =>
        http.Request.ContentLength is > Upload.FirstBytes and var length && !HttpProtocol.IsHttp2(http.Request.Protocol)
            ? ServeAsync(http, next, Copies * Math.Min(length, maxBytes))
            : next(http);

    private static async Task ServeAsync(HttpContext http, RequestDelegate next, long bytes)
    {
        var memory = http.Features.GetRequiredFeature<ClientMemory>();
        using var upload = memory.TryBeginUpload(bytes);
        if (upload is null)
        {
            memory.ReportRefusal();
            const string Text = "The member has no memory for a large request: try again later.\n";
            await TextResponses.Write(http, StatusCodes.Status429TooManyRequests, TextResponses.Text, Text, noSniff: true).ConfigureAwait(false);
            return;
        }

        await upload.Admitted.WaitAsync(http.RequestAborted).ConfigureAwait(false);
        http.Features.Set(upload);
        http.Response.OnStarting(() =>
        {
            upload.Dispose();                                  // the response of a watch has no end
            return Task.CompletedTask;
        });
        await next(http).ConfigureAwait(false);
    }
}
