using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Kv.Gateway.Config;
using Kv.Gateway.Tls;

namespace Kv.Gateway.Consul;

/// <summary>A request with the parameters that all calls share.</summary>
internal sealed class ConsulRequest
{
    /// <summary>Wait of a blocking query that names none, and the longest one.</summary>
    private static readonly TimeSpan _usualWait = TimeSpan.FromMinutes(5), _longestWait = TimeSpan.FromMinutes(10);

    /// <summary>Parameters that say how a query is made, and not what it asks for.</summary>
    private static readonly string[] _ofTheQuery = ["index", "wait", "token", "stale", "consistent", "leader", "cached", "max_stale", "dc"];

    private readonly RequestTarget _target;
    private readonly int _routeLength;

    /// <summary>Reads the parameters.</summary>
    /// <param name="http">The request.</param>
    /// <param name="target">Its path and parameters.</param>
    /// <param name="routeLength">Length of the route, in front of <see cref="Rest"/>.</param>
    /// <exception cref="ConsulRefusal">One is not what it should be.</exception>
    public ConsulRequest(HttpContext http, RequestTarget target, int routeLength)
    {
        (Http, _target, _routeLength) = (http, target, routeLength);
        (IsStale, IsConsistent, IsPretty) = (Has("stale"), Has("consistent"), Has("pretty"));
        if (this["max_stale"] is { Length: > 0 } age)
        {
            IsStale |= GoDuration.TryParse(age, out var oldest) ? oldest > TimeSpan.Zero : throw ConsulRefusal.BadRequest($"Invalid max_stale value \"{age}\"");
        }

        if (IsConsistent && (IsStale || Has("cached")))
        {
            throw ConsulRefusal.BadRequest($"Cannot specify ?{(IsStale ? "stale" : "cached")} with ?consistent, conflicting semantics.");
        }

        if (this["wait"] is { Length: > 0 } wait)
        {
            Wait = !GoDuration.TryParse(wait, out var time) ? throw ConsulRefusal.BadRequest("Invalid wait time") : time > TimeSpan.Zero ? time : Wait;
            Wait = Wait < _longestWait ? Wait : _longestWait;
        }

        if (this["index"] is { Length: > 0 } index)
        {
            Index = ulong.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? (long)Math.Min(number, long.MaxValue) : throw ConsulRefusal.BadRequest("Invalid index");
        }

        if (this["filter"] is { Length: > 0 } filter)
        {
            Filter = ConsulFilter.Parse(filter);
        }
    }

    /// <summary>The request.</summary>
    public HttpContext Http { get; }

    /// <summary>GET, PUT, POST or DELETE.</summary>
    public string Method => Http.Request.Method;

    /// <summary>Decoded part of the path behind the route.</summary>
    public string Rest => Encoding.UTF8.GetString(RestBytes);

    /// <summary>The same, byte by byte.</summary>
    public ReadOnlySpan<byte> RestBytes => _target.PathBytes.AsSpan(_routeLength);

    /// <summary>The query answers when its index is above this; 0 for at once.</summary>
    public long Index { get; }

    /// <summary>Longest time to wait for that.</summary>
    public TimeSpan Wait { get; } = _usualWait;

    /// <summary>Whether this member's state does, even if it lags.</summary>
    public bool IsStale { get; }

    /// <summary>Whether the client asks for a confirmed leader. Every read has one here unless it is <see cref="IsStale"/>.</summary>
    public bool IsConsistent { get; }

    /// <summary>Whether JSON is indented.</summary>
    public bool IsPretty { get; }

    /// <summary>Selects items of a list; null for all.</summary>
    public ConsulFilter? Filter { get; }

    /// <summary>The datacenter asked for; null for this one.</summary>
    public string? Datacenter => this["dc"] is { Length: > 0 } name ? name : null;

    /// <summary>The caller's token; empty without one.</summary>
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

    /// <summary>The user by the client's certificate; null when certificates name no users.</summary>
    public string? CertificateName => Http.Features.Get<ClientCertificate>()?.CommonName;

    /// <summary>Path and parameters that say what is asked for: equal for all who get the same answer.</summary>
    public string Identity => string.Concat(
        _target.Parameters.Where(static pair => !_ofTheQuery.Contains(pair.Key)).Select(static pair => $"{pair.Key}={pair.Value}\n").Prepend(Convert.ToHexString(_target.PathBytes) + "\n"));

    /// <summary>The first value of a parameter, empty for one without a value; null if it was not given.</summary>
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

    /// <summary>All values of a parameter.</summary>
    public IEnumerable<string> All(string name) => _target.Parameters.Where(pair => pair.Key == name).Select(static pair => pair.Value);

    /// <summary>Refuses a request with more than one of some parameters.</summary>
    /// <exception cref="ConsulRefusal">It has.</exception>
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

    /// <summary>Reads a parameter that is a number; null if it was not given.</summary>
    /// <exception cref="ConsulRefusal">It is none.</exception>
    public ulong? Number(string name) => this[name] is not { } text ? null
        : ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
        : throw ConsulRefusal.Error(text.Length > 0 && text.All(char.IsAsciiDigit)
            ? $"strconv.ParseUint: parsing \"{text}\": value out of range"
            : $"strconv.ParseUint: parsing \"{text}\": invalid syntax");

    /// <summary>Reads the body.</summary>
    /// <param name="maxBytes">Size limit.</param>
    /// <param name="tooLarge">Describes a body of a size in bytes, which is null where the client did not tell it.</param>
    /// <exception cref="ConsulRefusal">It is longer.</exception>
    public async ValueTask<ReadOnlyMemory<byte>> ReadBodyAsync(int maxBytes, Func<long?, string>? tooLarge = null)
    {
        var told = Http.Request.ContentLength;
        if (told > maxBytes)
        {
            throw TooLarge(told);
        }

        var body = new byte[told ?? 0];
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

    /// <summary>Reads a body in JSON.</summary>
    /// <typeparam name="T">What it describes.</typeparam>
    /// <param name="failure">Begins the text of a refusal, such as <c>Request decode failed</c>.</param>
    /// <param name="maxBytes">Size limit.</param>
    /// <param name="read">Reads it; see <see cref="ConsulJson"/>.</param>
    /// <param name="whenEmpty">Stands for a body without anything; null if there must be one.</param>
    /// <exception cref="ConsulRefusal">It is no JSON, or a field is not of its kind.</exception>
    public async ValueTask<T> ReadJsonAsync<T>(string failure, int maxBytes, Func<JsonElement, T> read, Func<T>? whenEmpty = null)
    {
        var body = await ReadBodyAsync(maxBytes).ConfigureAwait(false);
        if (body.IsEmpty && whenEmpty is not null)
        {
            return whenEmpty();
        }

        try
        {
            return read(ConsulJson.Parse(body.Span));
        }
        catch (FormatException wrong)
        {
            throw ConsulRefusal.BadRequest($"{failure}: {wrong.Message}");
        }
        catch (InvalidOperationException)                      // JsonElement's own, for \ud800 without its other half
        {
            throw ConsulRefusal.BadRequest($"{failure}: invalid JSON: a text has half of a surrogate pair");
        }
    }
}
