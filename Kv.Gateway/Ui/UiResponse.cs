using System.Buffers;
using System.IO.Compression;
using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;
using Kv.Gateway.Json;

namespace Kv.Gateway.Ui;

/// <summary>
/// Writes responses of the web UI's API: one JSON document, or <c>{"error":TEXT,"code":N}</c> with the gRPC code and the matching HTTP status.
/// </summary>
internal static class UiResponse
{
    /// <summary>Size range of documents that are compressed, in bytes. Larger documents hold a large value and would take too long.</summary>
    private const int MinCompressedBytes = 2048, MaxCompressedBytes = 1 << 20;

    /// <summary>Returns the exception for an error. Any error that a login would fix is UNAUTHENTICATED (401), whatever its code in etcd.</summary>
    public static RpcException Exception(KvError error) =>
        error is KvError.UserEmpty or KvError.InvalidAuthToken or KvError.AuthOldRevision
            ? new RpcException(new Status(StatusCode.Unauthenticated, ErrorMap.Text(error)))
            : ErrorMap.Exception(error);

    /// <summary>Returns the value, or throws <see cref="Exception"/>.</summary>
    public static T OrRefuse<T>(this Outcome<T> outcome)
        where T : class => outcome.Ok ? outcome.Value : throw Exception(outcome.Error);

    /// <summary>Runs a handler, and turns an <see cref="RpcException"/> into an error response.</summary>
    public static async Task CatchAsync(HttpContext http, Func<Task> answer)
    {
        try
        {
            await answer().ConfigureAwait(false);
        }
        catch (RpcException refused) when (!http.Response.HasStarted)
        {
            await RefuseAsync(http, refused.Status).ConfigureAwait(false);
        }
        catch (LostValueException) when (!http.Response.HasStarted)
        {
            await RefuseAsync(http, ErrorMap.Status(KvError.ValueLost)).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (http.RequestAborted.IsCancellationRequested)
        {
            return;                                            // the client has disconnected
        }
    }

    /// <summary>Sends an error response.</summary>
    public static Task RefuseAsync(HttpContext http, Status status)
    {
        http.Response.StatusCode = JsonError.HttpStatus(status.StatusCode);
        var body = new ArrayBufferWriter<byte>();
        JsonError.Write(body, status, isStream: false);
        return SendAsync(http, body);
    }

    /// <summary>Sends a JSON response.</summary>
    public static Task WriteAsync(HttpContext http, Action<Utf8JsonWriter> write) => SendAsync(http, Document(write));

    /// <summary>Serializes a document, which may be sent any number of times.</summary>
    public static ArrayBufferWriter<byte> Document(Action<Utf8JsonWriter> write)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, JsonBody.Format))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        return body;
    }

    /// <summary>Writes a number, or null where it is not known.</summary>
    public static void WriteNumber(this Utf8JsonWriter json, string name, double? value)
    {
        if (value is { } known && double.IsFinite(known))
        {
            json.WriteNumber(name, Math.Round(known, 3));
        }
        else
        {
            json.WriteNull(name);
        }
    }

    /// <summary>Writes a whole number, or null where it is not known.</summary>
    public static void WriteNumber(this Utf8JsonWriter json, string name, long? value)
    {
        if (value is { } known)
        {
            json.WriteNumber(name, known);
        }
        else
        {
            json.WriteNull(name);
        }
    }

    /// <summary>Writes bytes in base64, or null.</summary>
    public static void WriteNullableBytes(this Utf8JsonWriter json, string name, byte[]? bytes)
    {
        if (bytes is null)
        {
            json.WriteNull(name);
        }
        else
        {
            json.WriteBase64String(name, bytes);
        }
    }

    public static void WriteStrings(this Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    /// <summary>Sends a document.</summary>
    public static Task SendAsync(HttpContext http, ArrayBufferWriter<byte> body)
    {
        http.Response.ContentType = "application/json";
        if (body.WrittenCount is >= MinCompressedBytes and <= MaxCompressedBytes && UiFiles.AcceptsGzip(http.Request))
        {
            http.Response.Headers.ContentEncoding = "gzip";
            body = Compress(body);
        }

        return JsonBody.SendCountedAsync(http, body.WrittenMemory, isOnly: true);
    }

    private static ArrayBufferWriter<byte> Compress(ArrayBufferWriter<byte> body)
    {
        using var stream = new MemoryStream();
        using (var gzip = new GZipStream(stream, CompressionLevel.Fastest, leaveOpen: true))
        {
            gzip.Write(body.WrittenSpan);
        }

        var compressed = new ArrayBufferWriter<byte>((int)stream.Length);
        compressed.Write(stream.GetBuffer().AsSpan(0, (int)stream.Length));
        return compressed;
    }
}
