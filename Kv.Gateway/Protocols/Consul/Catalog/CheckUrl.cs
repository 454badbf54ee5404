using System.Globalization;
using System.Net;
using System.Text;
using Kv.Actors.Adapters.Consul.Catalog;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>The URL of an HTTP check, read as Go reads it.</summary>
/// <remarks><code>
///  http://guest:secret@shop/a/../b#c    sends "/a/../b" unchanged, with basic authentication
///  http://:8081/                        this machine
/// </code></remarks>
/// <param name="Origin">The scheme, host and port.</param>
/// <param name="UserInfo">The escaped <c>user:password</c>; null if there is none.</param>
/// <param name="PathAndQuery">The request target.</param>
internal sealed record CheckUrl(Uri Origin, string? UserInfo, string PathAndQuery)
{
    /// <summary>Whether the scheme is https.</summary>
    public bool IsSecure => Origin.Scheme == Uri.UriSchemeHttps;

    /// <summary>The URL to request, without the credentials.</summary>
    public Uri Address => new(Origin.AbsoluteUri.TrimEnd('/') + PathAndQuery, new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });

    /// <summary>The value of the header <c>Authorization</c>; null if the URL has no credentials.</summary>
    public string? Authorization => UserInfo is null ? null
        : "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes(Uri.UnescapeDataString(UserInfo.Contains(':') ? UserInfo : UserInfo + ":")));

    /// <summary>Parses an absolute URL.</summary>
    /// <exception cref="FormatException">It is not an HTTP or HTTPS URL.</exception>
    public static CheckUrl Parse(string text)
    {
        var (start, host, end) = FindAuthority(text);
        var scheme = start == 0 ? "" : text[..(start - 3)].ToLowerInvariant();
        if (scheme is not ("http" or "https"))
        {
            throw new FormatException($"unsupported protocol scheme \"{scheme}\"");
        }

        if (text.Any(char.IsControl))
        {
            throw new FormatException("invalid control character in URL");
        }

        var rest = text[end..].Split('#')[0];
        var origin = new Uri($"{scheme}://{(text.AsSpan(host).StartsWith(':') ? "localhost" : "")}{text[host..end]}/");
        return origin.PathAndQuery == "/"
            ? new CheckUrl(origin, host > start ? text[start..(host - 1)] : null, Escape(rest.StartsWith('/') ? rest : "/" + rest))
            : throw new FormatException("invalid host");
    }

    /// <summary>Hides the credentials and the query of a URL, because everyone who may read a service sees the output of its checks.</summary>
    public static string Redact(string text)
    {
        var (start, host, end) = FindAuthority(text);
        text = text.IndexOf('?', end) is >= 0 and var query ? text[..query] + "?***" : text;

        // A user without a password is usually a token.
        var colon = text.IndexOf(':', start, host - start);
        return host == start ? text : $"{text[..(colon < 0 ? start : colon + 1)]}***{text[(host - 1)..]}";
    }

    /// <summary>Resolves the <c>Location</c> of a redirect. A path on the same server keeps the credentials.</summary>
    /// <param name="location">The header's value.</param>
    /// <param name="isRelative">Whether the location names no server.</param>
    /// <exception cref="FormatException">The location is invalid.</exception>
    public CheckUrl Follow(string location, out bool isRelative)
    {
        location = location.StartsWith("//", StringComparison.Ordinal) ? $"{Origin.Scheme}:{location}" : location;
        var colon = location.IndexOf(':', StringComparison.Ordinal);
        isRelative = colon < 0 || !Uri.CheckSchemeName(location[..colon]);
        return isRelative
            ? this with { PathAndQuery = new Uri(new Uri(Origin.AbsoluteUri.TrimEnd('/') + PathAndQuery), location).PathAndQuery }
            : Parse(location);
    }

    /// <summary>Splits the <c>host:port</c> of a TCP or gRPC check. An empty host is this machine.</summary>
    /// <exception cref="FormatException">The target has another form.</exception>
    public static (string Host, int Port) SplitHostPort(string target)
    {
        var colon = target.LastIndexOf(':');
        var (host, service) = colon < 0 ? ("", "") : (target[..colon], target[(colon + 1)..]);
        var port = PortOf(service);
        return port == 0 || (host is not ['[', _, .., ']'] && host.AsSpan().ContainsAny(":/[] ")) ? throw new FormatException("it must be host:port")
            : (host.Length == 0 ? "localhost" : host.Trim('[', ']'), port);
    }

    /// <summary>Rewrites a target that means this machine, such as <c>:8081</c> or <c>0.0.0.0:http</c>, to a loopback host with a port number.</summary>
    /// <remarks>Only in that form do all members, also those of 0.1.0, leave the check to the member at which it was registered.</remarks>
    public static CheckDefinition WithExplicitLoopback(CheckDefinition check)
    {
        if (check.Target is not { } target)
        {
            return check;
        }

        var (_, start, end) = FindAuthority(target);
        var colon = target.AsSpan(start, end - start).LastIndexOfAny(':', ']') is >= 0 and var at && target[start + at] == ':' ? start + at : end;
        var (host, port) = (target[start..colon], target[colon..end]);
        var address = IPAddress.TryParse(host.Trim('[', ']'), out var parsed) ? parsed : null;
        host = IPAddress.Any.Equals(address) ? "127.0.0.1" : IPAddress.IPv6Any.Equals(address) || (host.Length == 0 && port.Length > 0) ? "localhost" : host;
        if (check.Type != CheckDefinition.HttpType && Machines.IsLoopback(host.Trim('[', ']')) && port.Length > 0 && PortOf(port[1..]) is > 0 and var number)
        {
            port = $":{number}";
        }

        return check with { Target = target[..start] + host + port + target[end..] };
    }

    private static int PortOf(string service) =>
        ushort.TryParse(service, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : service switch
        {
            "ftp" => 21,
            "ssh" => 22,
            "smtp" => 25,
            "domain" => 53,
            "http" => 80,
            "https" => 443,
            _ => 0,
        };

    /// <summary>Returns the offsets of the authority, of the host in it, and of its end. The authority of a text without a scheme starts at 0.</summary>
    private static (int Start, int Host, int End) FindAuthority(string text)
    {
        var start = text.IndexOf("://", StringComparison.Ordinal) is >= 0 and var scheme ? scheme + 3 : 0;
        var end = text.AsSpan(start).IndexOfAny('/', '?', '#') is >= 0 and var length ? start + length : text.Length;
        return (start, start + text.AsSpan(start, end - start).LastIndexOf('@') + 1, end);
    }

    private static string Escape(string target) =>
        string.Concat(Encoding.UTF8.GetBytes(target).Select(static code => code is > 32 and < 127 ? $"{(char)code}" : $"%{code:X2}"));
}
