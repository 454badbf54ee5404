using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;

namespace Kv.Gateway.Consul.Requests;

/// <summary>The response to a request. <see cref="Rendered"/> serializes a JSON response, which can then be sent to many clients.</summary>
internal sealed record ConsulAnswer
{
    private const string Json8 = "application/json";

    /// <summary>A list up to this size is serialized once, and shared by identical blocking queries.</summary>
    private const int MaxWholeListBytes = 256 * 1024;

    /// <summary>Like Go's encoder, it escapes HTML's special characters but no letters.</summary>
    private static readonly JavaScriptEncoder _encoder = JavaScriptEncoder.Create(UnicodeRanges.All);
    private static readonly JsonWriterOptions _compact = new() { Encoder = _encoder, SkipValidation = true };
    private static readonly JsonWriterOptions _pretty = new() { Encoder = _encoder, SkipValidation = true, Indented = true, IndentSize = 4, NewLine = "\n" };

    private readonly Action<Utf8JsonWriter>? _write;

    /// <summary>The field whose items the filter selects; empty for the whole response, and null if the response takes no filter.</summary>
    private readonly string? _filtered;

    private ConsulAnswer(int status, Action<Utf8JsonWriter>? write = null, string? filtered = null) => (Status, _write, _filtered) = (status, write, filtered);

    /// <summary>200 without a body.</summary>
    public static ConsulAnswer Empty { get; } = new(StatusCodes.Status200OK);

    /// <summary>404 without a body.</summary>
    public static ConsulAnswer NotFound { get; } = new(StatusCodes.Status404NotFound);

    /// <summary>The JSON text <c>true</c>.</summary>
    public static ConsulAnswer True { get; } = new(StatusCodes.Status200OK) { ContentType = Json8, Body = "true"u8.ToArray() };

    /// <summary>The JSON text <c>false</c>.</summary>
    public static ConsulAnswer False { get; } = new(StatusCodes.Status200OK) { ContentType = Json8, Body = "false"u8.ToArray() };

    public int Status { get; init; }

    /// <summary>The content type; null if there is no body.</summary>
    public string? ContentType { get; init; }

    /// <summary>The body, once it is rendered.</summary>
    public ReadOnlySequence<byte> Content { get; init; }

    /// <summary><see cref="Content"/> in one piece. Reading it copies a large body.</summary>
    public ReadOnlyMemory<byte> Body
    {
        get => Content.IsSingleSegment ? Content.First : Content.ToArray();
        init => Content = new ReadOnlySequence<byte>(value);
    }

    /// <summary>The size of the rendered body; an estimate if it is sent in parts.</summary>
    public long Bytes => Parts?.Bytes ?? Content.Length;

    /// <summary>Whether the body is serialized only while the client reads it.</summary>
    public bool IsSentInParts => Parts is not null;

    /// <summary>The value of <c>X-Consul-Index</c>; 0 omits all query headers.</summary>
    public long Index { get; init; }

    /// <summary>Whether to send the leader headers without an index, as for a read-only transaction.</summary>
    public bool HasLeaderOnly { get; init; }

    /// <summary>The value of <c>X-Consul-LastContact</c>: the age of the data.</summary>
    public TimeSpan LastContact { get; init; }

    /// <summary>A body that is serialized for each client while it reads; null if the body is <see cref="Content"/>.</summary>
    private LongBody? Parts { get; init; }

    /// <summary>A JSON response of any size. A large one is sent in parts.</summary>
    /// <param name="steps">May run several times, and at once. It must not refer to a state of the store, which a slow client would keep in memory.</param>
    /// <param name="bytes">An estimate of the size.</param>
    public static ConsulAnswer List(JsonSteps steps, long bytes, int status = StatusCodes.Status200OK) => bytes > MaxWholeListBytes
        ? new ConsulAnswer(status) { ContentType = Json8, Parts = new LongBody(steps, bytes, IsPretty: false) }
        : Json(json => _ = steps(json).LastOrDefault(), status);

    public static ConsulAnswer Json(Action<Utf8JsonWriter> write, int status = StatusCodes.Status200OK) => new(status, write);

    /// <summary>A JSON response that the parameter <c>filter</c> applies to: an array, or an object whose values are the items.</summary>
    /// <param name="write">Writes all items.</param>
    /// <param name="field">The field of the response that has the items; empty for the response itself.</param>
    public static ConsulAnswer Filtered(Action<Utf8JsonWriter> write, string field = "") => new(StatusCodes.Status200OK, write, field);

    public static ConsulAnswer Text(int status, string text) => new(status) { ContentType = TextResponses.Text, Body = Encoding.UTF8.GetBytes(text) };

    /// <summary>A raw value. It is sent as plain text with <c>nosniff</c>, so browsers do not execute it.</summary>
    public static ConsulAnswer Raw(ReadOnlyMemory<byte> value) => new(StatusCodes.Status200OK) { ContentType = TextResponses.Text, Body = value };

    /// <summary>Serializes the JSON with the request's filter and indentation.</summary>
    /// <exception cref="ConsulRefusal">The filter is invalid, or there is no memory for the response to a GET.</exception>
    public ConsulAnswer Rendered(ConsulRequest request)
    {
        if (_write is null)
        {
            return Parts is null ? this : this with { Parts = Parts with { IsPretty = request.IsPretty } };
        }

        var write = _write;

        // Only reads can be refused for lack of memory, because a write has already taken effect.
        using var budget = HttpMethods.IsGet(request.Method) ? new ResponseBudget(request.Memory, request.MaxResponseBytes) : null;
        if (_filtered is { } field && request.ParseFilter() is { } filter)
        {
            var all = Serialize(_write, _compact, budget).Finish();
            write = json => filter.Copy(all, json, field);
        }

        var body = Serialize(write, request.IsPretty ? _pretty : _compact, budget);
        if (request.IsPretty)
        {
            body.Write("\n"u8);
        }

        return new ConsulAnswer(Status) { ContentType = Json8, Content = body.Finish(), Index = Index, HasLeaderOnly = HasLeaderOnly };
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
            response.Headers["X-Consul-LastContact"] = ((long)LastContact.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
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

        if (Parts is not null)
        {
            return Parts.SendAsync(http);
        }

        response.ContentLength = Content.Length;
        return Content.IsEmpty ? Task.CompletedTask
            : Content.IsSingleSegment ? JsonBody.SendCountedAsync(http, Content.First, isOnly: true)
            : SendSegmentsAsync(http);
    }

    /// <summary>Sends one segment at a time, so that the transport does not copy the whole body. All of it counts as held until the end.</summary>
    private async Task SendSegmentsAsync(HttpContext http)
    {
        var memory = http.Features.Get<ClientMemory>();
        memory?.Hold(Content.Length);
        try
        {
            foreach (var segment in Content)
            {
                await JsonBody.SendCountedAsync(http, segment, isOnly: false).ConfigureAwait(false);
            }
        }
        finally
        {
            memory?.Hold(-Content.Length);
        }
    }

    private static ResponseBuffer Serialize(Action<Utf8JsonWriter> write, in JsonWriterOptions format, ResponseBudget? budget)
    {
        var bytes = new ResponseBuffer(budget);
        using var json = new Utf8JsonWriter(bytes, format);
        write(json);
        json.Flush();
        return bytes;
    }

    private sealed record LongBody(JsonSteps Steps, long Bytes, bool IsPretty)
    {
        public async Task SendAsync(HttpContext http)
        {
            using var parts = new JsonParts(http, Steps, IsPretty ? _pretty : _compact, endsLine: IsPretty);
            await parts.SendAsync(isOnly: true).ConfigureAwait(false);
        }
    }
}
