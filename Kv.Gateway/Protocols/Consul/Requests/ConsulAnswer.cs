using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Kv.Gateway.Http;

namespace Kv.Gateway.Consul.Requests;

/// <summary>The response to a request. <see cref="Rendered"/> serializes a JSON response, which can then be sent to many clients.</summary>
internal sealed record ConsulAnswer
{
    private const string Json8 = "application/json";

    /// <summary>Like Go's encoder, it escapes HTML's special characters but no letters.</summary>
    private static readonly JavaScriptEncoder _encoder = JavaScriptEncoder.Create(UnicodeRanges.All);
    private static readonly JsonWriterOptions _compact = new() { Encoder = _encoder, SkipValidation = true };
    private static readonly JsonWriterOptions _pretty = new() { Encoder = _encoder, SkipValidation = true, Indented = true, IndentSize = 4, NewLine = "\n" };

    private readonly Action<Utf8JsonWriter>? _write;
    private readonly bool _isFiltered;

    private ConsulAnswer(int status, Action<Utf8JsonWriter>? write = null, bool isFiltered = false) =>
        (Status, _write, _isFiltered) = (status, write, isFiltered);

    /// <summary>200 without a body.</summary>
    public static ConsulAnswer Empty { get; } = new(StatusCodes.Status200OK);

    /// <summary>404 without a body.</summary>
    public static ConsulAnswer NotFound { get; } = new(StatusCodes.Status404NotFound);

    /// <summary>The JSON text <c>true</c>.</summary>
    public static ConsulAnswer True { get; } = new(StatusCodes.Status200OK) { ContentType = Json8, Body = "true"u8.ToArray() };

    /// <summary>The JSON text <c>false</c>.</summary>
    public static ConsulAnswer False { get; } = new(StatusCodes.Status200OK) { ContentType = Json8, Body = "false"u8.ToArray() };

    /// <summary>The HTTP status.</summary>
    public int Status { get; init; }

    /// <summary>The content type; null if there is no body.</summary>
    public string? ContentType { get; init; }

    /// <summary>The body, once it is rendered.</summary>
    public ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>The value of <c>X-Consul-Index</c>; 0 omits all query headers.</summary>
    public long Index { get; init; }

    /// <summary>Whether to send the leader headers without an index, as for a read-only transaction.</summary>
    public bool HasLeaderOnly { get; init; }

    /// <summary>A JSON response.</summary>
    public static ConsulAnswer Json(Action<Utf8JsonWriter> write, int status = StatusCodes.Status200OK) => new(status, write);

    /// <summary>A JSON response that the parameter <c>filter</c> applies to: an array, or an object whose values are the items.</summary>
    public static ConsulAnswer Filtered(Action<Utf8JsonWriter> write) => new(StatusCodes.Status200OK, write, isFiltered: true);

    /// <summary>A plain-text response.</summary>
    public static ConsulAnswer Text(int status, string text) => new(status) { ContentType = TextResponses.Text, Body = Encoding.UTF8.GetBytes(text) };

    /// <summary>A raw value. It is sent as plain text with <c>nosniff</c>, so browsers do not execute it.</summary>
    public static ConsulAnswer Raw(ReadOnlyMemory<byte> value) => new(StatusCodes.Status200OK) { ContentType = TextResponses.Text, Body = value };

    /// <summary>Serializes the JSON with the request's filter and indentation.</summary>
    /// <exception cref="ConsulRefusal">The filter is invalid.</exception>
    public ConsulAnswer Rendered(ConsulRequest request)
    {
        if (_write is null)
        {
            return this;
        }

        var write = _write;
        if (_isFiltered && request.Filter is { } filter)
        {
            var all = Bytes(_write, _compact);
            write = json => filter.Copy(all, json);
        }

        var body = Bytes(write, request.IsPretty ? _pretty : _compact);
        if (request.IsPretty)
        {
            body.Write("\n"u8);
        }

        return new ConsulAnswer(Status) { ContentType = Json8, Body = body.WrittenMemory, Index = Index, HasLeaderOnly = HasLeaderOnly };
    }

    /// <summary>Sends a rendered response.</summary>
    /// <param name="hasLeader">Whether this member knows a leader.</param>
    public Task SendAsync(HttpContext http, bool hasLeader)
    {
        var response = http.Response;
        response.StatusCode = Status;
        if (Index > 0 || HasLeaderOnly)
        {
            response.Headers["X-Consul-KnownLeader"] = hasLeader ? "true" : "false";
            response.Headers["X-Consul-LastContact"] = "0";
            if (Index > 0)
            {
                response.Headers["X-Consul-Index"] = Index.ToString(CultureInfo.InvariantCulture);
            }
        }

        if (ContentType is not null)
        {
            response.ContentType = ContentType;
            if (ContentType != Json8)
            {
                response.Headers.XContentTypeOptions = "nosniff";
            }
        }

        response.ContentLength = Body.Length;
        return Body.IsEmpty ? Task.CompletedTask : JsonBody.SendCountedAsync(http, Body, isOnly: true);
    }

    private static ArrayBufferWriter<byte> Bytes(Action<Utf8JsonWriter> write, in JsonWriterOptions format)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(bytes, format);
        write(json);
        json.Flush();
        return bytes;
    }
}
