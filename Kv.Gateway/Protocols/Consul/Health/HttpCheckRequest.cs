using System.Net;
using System.Text;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Gateway.Consul.Catalog;

namespace Kv.Gateway.Consul.Health;

/// <summary>One request of an HTTP check. It follows the rules of Go's HTTP client for headers and redirects, and performs no I/O.</summary>
/// <param name="Url">The URL of this request.</param>
/// <param name="Method">The method of this request.</param>
internal sealed record HttpCheckRequest(CheckDefinition Check, CheckUrl Url, string Method)
{
    private const int MaxRequests = 10;

    private int Number { get; init; } = 1;

    private string FirstHost { get; init; } = Url.Origin.IdnHost;

    private string? Referer { get; init; }

    private bool SendsBody { get; init; } = true;

    private bool SendsHost { get; init; } = true;

    private bool SendsCredentials { get; init; } = true;

    /// <summary>Returns the first request of a check.</summary>
    /// <exception cref="FormatException">The URL is invalid.</exception>
    public static HttpCheckRequest Of(CheckDefinition check) => new(check, CheckUrl.Parse(check.Target!), check.Method ?? "GET");

    /// <summary>Returns the request that a response redirects to; null if the response is final.</summary>
    /// <exception cref="FormatException">The location is invalid.</exception>
    /// <exception cref="IOException">There are too many redirects.</exception>
    public HttpCheckRequest? Follow(int status, string? location)
    {
        if (Check.DisableRedirects || status is not (301 or 302 or 303 or 307 or 308) || location is not { Length: > 0 })
        {
            return null;
        }

        if (Number == MaxRequests)
        {
            throw new IOException($"stopped after {MaxRequests} redirects");
        }

        var next = Url.Follow(location, out var isRelative);
        var (host, repeats) = (next.Origin.IdnHost, status is 307 or 308);
        return this with
        {
            Url = next,
            Number = Number + 1,
            Method = repeats || Method == "HEAD" ? Method : "GET",
            Referer = Url.IsSecure && !next.IsSecure ? null : Url.Address.OriginalString,
            SendsBody = SendsBody && repeats,
            SendsHost = SendsHost && isRelative,
            SendsCredentials = SendsCredentials && (host == FirstHost || host.EndsWith("." + FirstHost, StringComparison.Ordinal)),
        };
    }

    /// <summary>Creates the message to send.</summary>
    /// <exception cref="FormatException">The method or a header is invalid.</exception>
    public HttpRequestMessage ToMessage()
    {
        var message = new HttpRequestMessage(new HttpMethod(Method), Url.Address)
        {
            Version = Url.IsSecure ? HttpVersion.Version20 : HttpVersion.Version11,
            Content = SendsBody && Check.Body is { } body ? new ByteArrayContent(Encoding.UTF8.GetBytes(body)) : null,
        };
        foreach (var (name, values) in (Check.Header ?? []).Where(header => header.Value.Length > 0 && IsSent(header.Key)))
        {
            if (values.Any(static value => value.Any(static letter => letter is (< ' ' and not '\t') or '\x7f')))
            {
                throw new FormatException($"invalid header field value for \"{name}\"");
            }

            if (!message.Headers.TryAddWithoutValidation(name, values)
                && !(message.Content ??= new ByteArrayContent([])).Headers.TryAddWithoutValidation(name, values))
            {
                throw new FormatException($"invalid header field name \"{name}\"");
            }
        }

        AddDefault("Authorization", Url.Authorization);
        AddDefault("Referer", Referer);
        AddDefault("User-Agent", "Consul Health Check");
        AddDefault("Accept", "text/plain, text/*, */*");
        message.Headers.ConnectionClose = true;
        return message;

        void AddDefault(string name, string? value)
        {
            if (value is not null && !message.Headers.NonValidated.Contains(name))
            {
                message.Headers.TryAddWithoutValidation(name, value);
            }
        }
    }

    private bool IsSent(string header) => header.ToLowerInvariant() switch
    {
        "content-length" or "transfer-encoding" or "trailer" => false,         // they follow from the body
        "content-type" or "content-encoding" or "content-language" or "content-location" => SendsBody,
        "authorization" or "proxy-authorization" or "www-authenticate" or "cookie" or "cookie2" => SendsCredentials,
        "host" => SendsHost,
        _ => true,
    };
}
