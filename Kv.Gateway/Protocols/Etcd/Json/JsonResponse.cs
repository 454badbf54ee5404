using System.Buffers;
using System.Text;
using System.Text.Json;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Kv.Gateway.Json;

/// <summary>Sends the messages of one call as JSON, in parts and as fast as the client reads them.</summary>
/// <remarks>
/// Some clients parse each HTTP/1.1 chunk of a stream as a message, but the web server would make a chunk of each part. So a stream writes its own chunks.
/// A chunk begins with its size, so a message of several parts is converted twice: first to measure it.
/// </remarks>
internal sealed class JsonResponse(HttpContext http, MethodDescriptor method)
{
    /// <summary>A message exists as bytes and as JSON, and both leave garbage when it is measured.</summary>
    private const int Copies = 4;

    /// <summary>Only Kestrel's HTTP/1 body has both features. A WebSocket, or middleware that encodes the body, replaces it and must not get chunks.</summary>
    private readonly bool _writesChunks = method.IsServerStreaming && HttpProtocol.IsHttp11(http.Request.Protocol)
        && http.Features.Get<IHttpResponseBodyFeature>() is IHttpMinResponseDataRateFeature;

    private bool _hasBegun;

    /// <summary>Whether a message is partly sent, so that no error can follow.</summary>
    public bool IsWithinMessage { get; private set; }

    private bool IsStream => method.IsServerStreaming;

    /// <summary>Sends an error as the whole response, or as the last message of a stream.</summary>
    public static async Task RefuseAsync(HttpContext http, Status status, bool isStream)
    {
        var response = http.Response;
        if (!response.HasStarted)
        {
            response.StatusCode = JsonError.HttpStatus(status.StatusCode);
            response.ContentType = "application/json";
            if (status.StatusCode == StatusCode.Unauthenticated)
            {
                response.Headers.WWWAuthenticate = status.Detail;
            }
        }

        if (!HttpMethods.IsHead(http.Request.Method))
        {
            await JsonBody.SendAsync(response, BodyOf(status, isStream), isOnly: true, http.RequestAborted).ConfigureAwait(false);
        }
    }

    public async Task SendAsync(LongMessage message)
    {
        if (IsStream)
        {
            await WaitForMemoryAsync((long)Copies * message.Length).ConfigureAwait(false);
        }

        var (begun, chunkBytes) = await BeginAsync(message).ConfigureAwait(false);
        using var parts = begun;
        SetHeaders();
        IsWithinMessage = true;
        if (!_writesChunks)
        {
            await parts.SendAsync(isOnly: !IsStream).ConfigureAwait(false);
        }
        else if (parts.IsLast)
        {
            await SendChunkAsync(parts.Current.Span).ConfigureAwait(false);
        }
        else
        {
            await SendBytesAsync(ChunkHead(chunkBytes)).ConfigureAwait(false);
            await parts.SendAsync(isOnly: false).ConfigureAwait(false);
            await SendBytesAsync([.. "\r\n"u8]).ConfigureAwait(false);
        }

        IsWithinMessage = false;
    }

    /// <summary>Ends the response with the call's status.</summary>
    public async Task EndAsync(Status status)
    {
        var hasChunks = _writesChunks && _hasBegun;
        if (status.StatusCode != StatusCode.OK)
        {
            var sending = hasChunks ? SendChunkAsync(BodyOf(status, IsStream).WrittenSpan) : RefuseAsync(http, status, IsStream);
            await sending.ConfigureAwait(false);
        }

        if (hasChunks)
        {
            await SendChunkAsync([]).ConfigureAwait(false);
        }
    }

    private static ArrayBufferWriter<byte> BodyOf(Status error, bool isStream)
    {
        var body = new ArrayBufferWriter<byte>();
        JsonError.Write(body, error, isStream);
        body.Write(isStream ? "\n"u8 : []);
        return body;
    }

    private static byte[] ChunkHead(long bytes) => Encoding.ASCII.GetBytes($"{bytes:x}\r\n");

    private Task SendChunkAsync(ReadOnlySpan<byte> content) => SendBytesAsync([.. ChunkHead(content.Length), .. content, .. "\r\n"u8]);

    private Task SendBytesAsync(byte[] bytes) => JsonBody.SendCountedAsync(http, bytes, isOnly: false);

    /// <summary>One event reaches all its watchers at once, so they take turns. A watcher that is disconnected resumes from its last revision.</summary>
    private async ValueTask WaitForMemoryAsync(long bytes)
    {
        var memory = http.Features.GetRequiredFeature<ClientMemory>();
        if (memory.HasRoomFor(bytes))
        {
            return;
        }

        await memory.WaitForRoomAsync(bytes, http.RequestAborted).ConfigureAwait(false);
        http.RequestAborted.ThrowIfCancellationRequested();
        if (!memory.HasRoomFor(bytes) && memory.IsVeryShort)
        {
            memory.ReportRefusal();
            http.Abort();
            throw new OperationCanceledException("The member has no memory for the next message.");
        }
    }

    private void SetHeaders()
    {
        if (_hasBegun)
        {
            return;
        }

        _hasBegun = true;
        http.Response.ContentType = "application/json";
        http.Response.Headers["Grpc-Metadata-Content-Type"] = "application/grpc";
        if (_writesChunks)
        {
            http.Response.Headers.TransferEncoding = "chunked";
        }
    }

    /// <summary>Produces the first part, and measures a chunk that has more. Only one conversion exists at a time, because each holds a whole value.</summary>
    private async ValueTask<(JsonParts Parts, long ChunkBytes)> BeginAsync(LongMessage message)
    {
        var parts = FirstPartOf(message);
        if (!_writesChunks || parts.IsLast)
        {
            return (parts, parts.Current.Length);
        }

        long chunkBytes;
        using (parts)
        {
            chunkBytes = await parts.MeasureAsync().ConfigureAwait(false);
        }

        return (FirstPartOf(message), chunkBytes);
    }

    /// <remarks>If this throws, nothing has been charged.</remarks>
    private JsonParts FirstPartOf(LongMessage message)
    {
        var parts = new JsonParts(http, json => Write(json, message), JsonBody.Format, endsLine: IsStream);
        parts.MoveNext();
        return parts;
    }

    private IEnumerable<long> Write(Utf8JsonWriter json, LongMessage message)
    {
        if (IsStream)
        {
            json.WriteStartObject();
            json.WritePropertyName("result");
        }

        var bytes = message.Read();
        try
        {
            var fields = new JsonMessageWriter(json, bytes, method.OutputType);
            while (fields.WriteNext())
            {
                yield return bytes.ArrayBytes;                 // the transport counts the message itself
            }
        }
        finally
        {
            bytes.Clear();
        }

        if (IsStream)
        {
            json.WriteEndObject();
        }
    }
}
