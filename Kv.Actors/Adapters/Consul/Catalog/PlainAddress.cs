namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>An address in the form that Kv.Client's discovery stores.</summary>
/// <remarks><code>
/// http://10.0.0.5:8080   10.0.0.5, 8080
/// https://shop.example   shop.example, 443, secure
/// 10.0.0.5:8080          10.0.0.5, 8080
/// [fd00::1]:80           fd00::1, 80
/// </code></remarks>
/// <param name="Host">An IP address or a name.</param>
/// <param name="Port">0 if there is none.</param>
/// <param name="IsSecure">Whether the scheme is https.</param>
internal readonly record struct PlainAddress(string Host, int Port, bool IsSecure)
{
    /// <summary>Parses a URL, or a host with an optional port.</summary>
    public static bool TryRead(string text, out PlainAddress address)
    {
        address = default;
        if (text.Length is 0 or > 2048 || text.AsSpan().ContainsAny(' ', '\n', '{')
            || !Uri.TryCreate(text.Contains("://", StringComparison.Ordinal) ? text : "tcp://" + text, UriKind.Absolute, out var url) || url.Host.Length == 0)
        {
            return false;
        }

        address = new PlainAddress(url.Host.Trim('[', ']'), Math.Max(url.Port, 0), url.Scheme == Uri.UriSchemeHttps);
        return true;
    }

    /// <summary>Formats a host and a port for Kv.Client's discovery.</summary>
    public static string Format(string host, int port) => (host.Contains(':') ? $"[{host}]" : host) + (port > 0 ? $":{port}" : "");
}
