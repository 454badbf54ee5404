using System.Net;
using System.Text.RegularExpressions;

namespace Kv.Hosting;

/// <summary>The address on which a node without a member listens, and the one that it advertises to the other nodes.</summary>
/// <param name="Listen">Port 0 takes a free port.</param>
/// <param name="Advertised">Never a wildcard. Port 0 stands for the listening port.</param>
internal sealed partial record NodeEndpoint(Uri Listen, Uri Advertised)
{
    /// <summary>Whether the advertised address was set apart from the listening one, so that binding has not checked it.</summary>
    public bool IsMapped { get; init; }

    /// <summary>ASP.NET Core's spellings of the wildcard.</summary>
    [GeneratedRegex(@"(?<=://)[+*](?=:)")]
    private static partial Regex OtherWildcard { get; }

    /// <summary>Combines the options with the settings of <c>WithRemoting</c>.</summary>
    /// <param name="findOwn">Finds this machine's address. Its argument says whether the node listens on all addresses.</param>
    /// <exception cref="InvalidDataException">An option is invalid, or two settings contradict each other.</exception>
    public static NodeEndpoint Resolve(KvClusterOptions options, RemotingSettings remoting, Func<bool, IPAddress> findOwn)
    {
        var address = Parse(options.Address, nameof(options.Address));
        var publicAddress = Parse(options.PublicAddress, nameof(options.PublicAddress));
        var scheme = SchemeOf(options, address, publicAddress);
        var host = Agree(address?.Host, remoting.Host, nameof(options.Address), "hostname");
        var port = Agree(address?.Port, remoting.Port, nameof(options.Address), "port");
        var publicHost = Agree(publicAddress?.Host, remoting.PublicHost, nameof(options.PublicAddress), "public-hostname");
        var publicPort = Agree(publicAddress?.Port, remoting.PublicPort, nameof(options.PublicAddress), "public-port");
        if (publicHost is not null && IsWildcard(publicHost))
        {
            throw new InvalidDataException(
                $"The public address {publicHost} is a wildcard, which other nodes cannot reach: "
                    + $"change KvClusterOptions.PublicAddress or {RemotingSettings.Section}.public-hostname, or leave it out.");
        }

        var isWildcard = host is null ? publicHost is not null : IsWildcard(host);
        var specificHost = isWildcard ? null : host;
        var advertisedHost = publicHost ?? specificHost ?? findOwn(isWildcard).ToString();
        var advertised = new UriBuilder(scheme, advertisedHost, publicPort ?? 0).Uri;
        var listen = new UriBuilder(scheme, host ?? advertisedHost, port ?? publicPort ?? 0);

        // A host name may resolve to this machine only elsewhere.
        var isName = listen.Uri.HostNameType == UriHostNameType.Dns && listen.Host != "localhost";
        if (isWildcard || isName)
        {
            var needsIPv6 = host == "[::]" || advertised.HostNameType == UriHostNameType.IPv6;
            listen.Host = needsIPv6 ? "[::]" : "0.0.0.0";
        }
        else if (listen is { Host: "localhost", Port: 0 })
        {
            listen.Host = "127.0.0.1";                         // Kestrel cannot choose one free port for both loopback addresses
        }

        return new NodeEndpoint(listen.Uri, advertised) { IsMapped = publicHost is not null || publicPort is not null };
    }

    /// <summary>Whether the host of a URL stands for all addresses of the machine.</summary>
    public static bool IsWildcard(string host) => host is "0.0.0.0" or "[::]";

    private static Uri? Parse(string? text, string option)
    {
        if (string.IsNullOrEmpty(text))
        {
            return null;
        }

        var isUrl = Uri.TryCreate(OtherWildcard.Replace(text, "0.0.0.0"), UriKind.Absolute, out var url);
        var hasPort = ushort.TryParse(text.TrimEnd('/').Split(':')[^1], out _);
        var isComplete = hasPort || url?.HostNameType == UriHostNameType.Dns;      // a name may have the default port of its scheme
        return isUrl && isComplete && url is { Scheme: "http" or "https", PathAndQuery: "/" }
            ? url
            : throw new InvalidDataException($"{nameof(KvClusterOptions)}.{option} is \"{text}\": it must be http://HOST:PORT or https://HOST:PORT");
    }

    private static string SchemeOf(KvClusterOptions options, Uri? address, Uri? publicAddress)
    {
        var hasCertificate = !string.IsNullOrEmpty(options.CertificateFile);
        var scheme = (address ?? publicAddress)?.Scheme ?? (hasCertificate ? "https" : "http");
        if (publicAddress is not null && publicAddress.Scheme != scheme)
        {
            throw new InvalidDataException("KvClusterOptions.Address and PublicAddress must both be http, or both be https.");
        }

        return hasCertificate && scheme == "http"
            ? throw new InvalidDataException("KvClusterOptions.CertificateFile is set, but the node's address is http: use https, or leave the file out.")
            : scheme;
    }

    private static T Agree<T>(T fromOption, T fromRemoting, string option, string key)
    {
        if (fromOption is not null && fromRemoting is not null && !fromOption.Equals(fromRemoting))
        {
            throw new InvalidDataException(
                $"KvClusterOptions.{option} has {fromOption}, but WithRemoting ({RemotingSettings.Section}.{key}) has {fromRemoting}: set only one of them.");
        }

        return fromOption ?? fromRemoting;
    }
}
