using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Kv.Gateway.Http2;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Consul.Requests;

/// <summary>A request, with the parameters that all endpoints share.</summary>
internal sealed class ConsulRequest
{
    /// <summary>The response header that lists the parameters and fields that had no effect.</summary>
    public const string IgnoredHeader = "X-KvActors-Ignored";

    /// <summary>The default and the maximum wait of a blocking query.</summary>
    private static readonly TimeSpan _defaultWait = TimeSpan.FromMinutes(5), _maxWait = TimeSpan.FromMinutes(10);

    /// <summary>Parameters that control how a query runs, and do not affect its result.</summary>
    private static readonly string[] _controlParameters = ["index", "wait", "token", "stale", "consistent", "leader", "cached", "max_stale", "dc"];

    private readonly RequestTarget _target;
    private readonly int _routeLength;
    private ConsulFilter? _filter;

    /// <summary>Parses the shared parameters.</summary>
    /// <param name="target">Its path and parameters.</param>
    /// <param name="routeLength">The length of the route, which precedes <see cref="Rest"/>.</param>
    public ConsulRequest(HttpContext http, RequestTarget target, int routeLength)
    {
        (Http, _target, _routeLength) = (http, target, routeLength);
        (IsStale, IsConsistent, IsPretty) = (Has("stale"), Has("consistent"), Has("pretty"));
        ParameterError = ParseConsistency() ?? ParseBlocking();
    }

    /// <summary>The reason to refuse the request if a shared parameter is invalid; otherwise null.</summary>
    public string? ParameterError { get; }

    public HttpContext Http { get; }

    /// <summary>GET, PUT, POST or DELETE.</summary>
    public string Method => Http.Request.Method;

    /// <summary>The path of the route, such as <c>/v1/kv/</c>.</summary>
    public string Route => field ??= _target.Path[.._routeLength];

    /// <summary>All parameters in their order.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Parameters => _target.Parameters;

    /// <summary>The size limit of the response to a GET.</summary>
    public long MaxResponseBytes { get; init; } = long.MaxValue;

    /// <summary>Counts a large body until the request is answered.</summary>
    public ResponseBudget? BodyBudget { get; init; }

    /// <summary>Measures the time that the filter takes; null for the system's clock.</summary>
    public TimeProvider? Clock { get; init; }

    /// <summary>The decoded part of the path after the route.</summary>
    public string Rest => Encoding.UTF8.GetString(RestBytes);

    /// <summary><see cref="Rest"/> as bytes, which need not be UTF-8.</summary>
    public ReadOnlySpan<byte> RestBytes => _target.PathBytes.AsSpan(_routeLength);

    /// <summary>A blocking query returns when its index exceeds this value; 0 for a query that does not block.</summary>
    public long Index { get; private set; }

    /// <summary>The maximum wait of a blocking query.</summary>
    public TimeSpan Wait { get; private set; }

    /// <summary>Whether the query may be served from this member's local state, if that is not older than <see cref="MaxAge"/>.</summary>
    public bool IsStale { get; private set; }

    /// <summary>The parameter <c>max_stale</c>; unlimited without it.</summary>
    public TimeSpan MaxAge { get; private set; } = TimeSpan.MaxValue;

    /// <summary>Whether the response comes from the local state, which no leader has confirmed.</summary>
    public bool IsAnsweredLocally { get; set; }

    /// <summary>Whether the client asks for a linearizable read. Every read is linearizable unless it is <see cref="IsStale"/>.</summary>
    public bool IsConsistent { get; }

    /// <summary>Whether JSON is indented.</summary>
    public bool IsPretty { get; }

    /// <summary>The account for the memory of the client's responses; null if the transport has none.</summary>
    public ClientMemory? Memory => Http.Features.Get<ClientMemory>();

    /// <summary>The requested datacenter; null for the local one.</summary>
    public string? Datacenter => this["dc"] is { Length: > 0 } name ? name : this["datacenter"] is { Length: > 0 } other ? other : null;

    /// <summary>The caller's token; empty if there is none.</summary>
    public string Token
    {
        get
        {
            if (this["token"] is { Length: > 0 } parameter)
            {
                return parameter;
            }

            if (Http.Request.Headers["X-Consul-Token"].ToString() is { Length: > 0 } header)
            {
                return header;
            }

            const string bearer = "bearer ";
            var authorization = Http.Request.Headers.Authorization.ToString();
            return authorization.StartsWith(bearer, StringComparison.OrdinalIgnoreCase) ? authorization[bearer.Length..].Trim() : "";
        }
    }

    /// <summary>The token, which may be <c>USER:PASSWORD</c> for clients with a fixed configuration, or else the client certificate.</summary>
    public Credentials Credentials => Token.Split(':', 2) switch
    {
        [""] => Credentials.OfCertificate(Http.Features),
        [{ Length: > 0 } user, var password] => new Credentials { Login = (user, password) },
        _ => new Credentials { Token = Token },
    };

    /// <summary>The path and the parameters that determine the result. Identical queries have the same identity.</summary>
    public string Identity => string.Concat(
        _target.Parameters.Where(static pair => !_controlParameters.Contains(pair.Key)).Select(static pair => $"{pair.Key}={pair.Value}\n")
            .Prepend(Convert.ToHexString(_target.PathBytes) + "\n"));

    /// <summary>The first value of a parameter: empty if it has no value, null if it is absent.</summary>
    public string? this[string name]
    {
        get
        {
            foreach (var (key, value) in _target.Parameters)
            {
                if (key == name)
                {
                    return value;
                }
            }

            return null;
        }
    }

    /// <summary>Whether a parameter was given.</summary>
    public bool Has(string name) => this[name] is not null;

    /// <summary>Parses the parameter <c>filter</c> once; null if there is none. This can be costly, so authenticate the caller first.</summary>
    /// <exception cref="ConsulRefusal">The filter is invalid.</exception>
    public ConsulFilter? ParseFilter() =>
        _filter ??= this["filter"] is { Length: > 0 } filter ? ConsulFilter.Parse(filter, FilterFields.Of(Route), Clock) : null;

    /// <summary>Returns this request as a blocking query that waits for an index above the given one.</summary>
    public ConsulRequest BlockingAfter(long index) => new(Http, _target, _routeLength) { Index = index };

    /// <summary>Names a parameter or a field that has no effect, here as in Consul, in a header of the response.</summary>
    public void ReportIgnored(string name)
    {
        const int maxNames = 16, maxLength = 64;
        var (headers, escaped) = (Http.Response.Headers, Uri.EscapeDataString(name[..Math.Min(name.Length, maxLength)]));
        if (headers[IgnoredHeader] is { Count: < maxNames } names && !names.Contains(escaped))
        {
            headers.Append(IgnoredHeader, escaped);
        }
    }

    /// <summary>Parses a boolean parameter as Go does. Without a value it is true, and if it is absent it is false.</summary>
    /// <exception cref="ConsulRefusal">The value is not a boolean.</exception>
    public bool Flag(string name) => this[name] switch
    {
        "" or "1" or "t" or "T" or "true" or "True" or "TRUE" => true,
        null or "0" or "f" or "F" or "false" or "False" or "FALSE" => false,
        _ => throw ConsulRefusal.BadRequest($"Invalid value for ?{name}"),
    };

    /// <summary>All values of a parameter.</summary>
    public IEnumerable<string> All(string name) => _target.Parameters.Where(pair => pair.Key == name).Select(static pair => pair.Value);

    /// <summary>Rejects a request that has more than one of these parameters.</summary>
    /// <exception cref="ConsulRefusal">The parameters conflict.</exception>
    public void CheckConflicts(params ReadOnlySpan<string> names)
    {
        var given = 0;
        foreach (var name in names)
        {
            given += Has(name) ? 1 : 0;
        }

        if (given > 1)
        {
            throw ConsulRefusal.BadRequest($"Conflicting flags: {_target.EncodeParameters()}");
        }
    }

    /// <summary>Parses a numeric parameter; null if it is absent.</summary>
    /// <exception cref="ConsulRefusal">The value is not a number.</exception>
    public ulong? Number(string name) => this[name] is not { } text ? null
        : ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
        : throw ConsulRefusal.Error(text.Length > 0 && text.All(char.IsAsciiDigit)
            ? $"strconv.ParseUint: parsing \"{text}\": value out of range"
            : $"strconv.ParseUint: parsing \"{text}\": invalid syntax");

    /// <summary>Reads the body.</summary>
    /// <param name="maxBytes">Size limit.</param>
    /// <param name="tooLarge">Creates the error text from the body's size, which is null if the client did not send it.</param>
    /// <exception cref="ConsulRefusal">The body is too large.</exception>
    public async ValueTask<ReadOnlyMemory<byte>> ReadBodyAsync(int maxBytes, Func<long?, string>? tooLarge = null)
    {
        var declared = Http.Request.ContentLength;
        if (declared > maxBytes)
        {
            throw TooLarge(declared);
        }

        Reserve(declared ?? 0);
        var body = new byte[declared ?? 0];
        var length = 0;
        var reader = Http.Request.BodyReader;
        while (true)
        {
            var read = await reader.ReadAsync(Http.RequestAborted).ConfigureAwait(false);
            var more = (int)Math.Min(read.Buffer.Length, int.MaxValue);
            if (length + (long)more > maxBytes)
            {
                reader.AdvanceTo(read.Buffer.End);
                throw TooLarge(null);
            }

            if (length + more > body.Length)
            {
                Reserve(length + more);
                Array.Resize(ref body, Math.Max(length + more, (int)Math.Min(maxBytes, 2L * body.Length)));
            }

            read.Buffer.CopyTo(body.AsSpan(length));
            length += more;
            reader.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted)
            {
                return body.AsMemory(0, length);
            }
        }

        ConsulRefusal TooLarge(long? bytes)
        {
            Http.Response.Headers.Connection = "close";        // the rest of the body is not read
            return ConsulRefusal.TooLarge(tooLarge?.Invoke(bytes) ?? $"Request body too large, max size: {maxBytes} bytes");
        }
    }

    /// <summary>Reads a JSON body, whose fields <see cref="BodyFields"/> must list.</summary>
    /// <typeparam name="T">The parsed value.</typeparam>
    /// <param name="failure">The prefix of the error text, such as <c>Request decode failed</c>.</param>
    /// <param name="maxBytes">Size limit.</param>
    /// <param name="read">Converts the JSON; see <see cref="ConsulJson"/>.</param>
    /// <param name="whenEmpty">Returns the value for an empty body; null if a body is required.</param>
    /// <exception cref="ConsulRefusal">The body is not JSON, or a field has the wrong type.</exception>
    public async ValueTask<T> ReadJsonAsync<T>(string failure, int maxBytes, Func<JsonElement, T> read, Func<T>? whenEmpty = null)
    {
        var body = await ReadBodyAsync(maxBytes).ConfigureAwait(false);
        if (body.IsEmpty && whenEmpty is not null)
        {
            return whenEmpty();
        }

        try
        {
            var json = LargeArrays.Allocate(body, static text => ConsulJson.Parse(text.Span));     // it can take many times the size of the text
            BodyFields.Check(this, json);
            return read(json);
        }
        catch (FormatException wrong)
        {
            throw ConsulRefusal.BadRequest($"{failure}: {wrong.Message}");
        }
        catch (ArrayRefusedException)
        {
            Memory?.ReportRefusal();
            throw new ConsulRefusal(StatusCodes.Status429TooManyRequests, "not enough memory to decode the request");
        }
        catch (InvalidOperationException)                      // JsonElement throws it for an unpaired surrogate such as \ud800
        {
            throw ConsulRefusal.BadRequest($"{failure}: invalid JSON: a text has half of a surrogate pair");
        }
    }

    private void Reserve(long bodyBytes)
    {
        var isReserved = Http.Features.Get<Upload>()?.Bytes >= bodyBytes;
        if (!isReserved && BodyBudget?.TryGrowTo(bodyBytes) == false)
        {
            throw BodyBudget.Refusal!;
        }
    }

    private string? ParseConsistency()
    {
        var oldest = TimeSpan.Zero;
        if (this["max_stale"] is { Length: > 0 } age && !GoDuration.TryParse(age, out oldest))
        {
            return $"Invalid max_stale value \"{age}\"";
        }

        var isBounded = oldest > TimeSpan.Zero;
        if (IsConsistent && (IsStale || isBounded || Has("cached")))
        {
            return $"Cannot specify ?{(IsStale || isBounded ? "stale" : "cached")} with ?consistent, conflicting semantics.";
        }

        if (isBounded)
        {
            (IsStale, MaxAge) = (true, oldest);
        }

        return null;
    }

    private string? ParseBlocking()
    {
        var (time, number) = (TimeSpan.Zero, 0UL);
        if (this["wait"] is { Length: > 0 } wait && !GoDuration.TryParse(wait, out time))
        {
            return "Invalid wait time";
        }

        if (this["index"] is { Length: > 0 } index && !ulong.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out number))
        {
            return "Invalid index";
        }

        Wait = time <= TimeSpan.Zero ? _defaultWait : time < _maxWait ? time : _maxWait;
        Index = (long)Math.Min(number, long.MaxValue);
        return null;
    }
}
