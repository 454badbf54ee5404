using System.Globalization;
using Akka.Configuration;
using Akka.Remote;

namespace Kv.Hosting;

/// <summary>The addresses that an application has given to Akka's TCP transport, as with <c>WithRemoting</c>. Null stands for a missing setting.</summary>
internal sealed record RemotingSettings(string? Host = null, int? Port = null, string? PublicHost = null, int? PublicPort = null)
{
    public const string Section = "akka.remote.dot-netty.tcp";

    /// <summary>The settings that the nodes' own transport fulfils. The buffers only have to hold the largest message.</summary>
    private static readonly string[] _honoured =
        ["hostname", "port", "public-hostname", "public-port", "maximum-frame-size", "send-buffer-size", "receive-buffer-size"];

    /// <summary>Reads the application's own configuration, without Akka's defaults.</summary>
    /// <param name="maxBytes">Size limit of a message.</param>
    /// <exception cref="MisconfiguredException">A setting cannot be honoured.</exception>
    public static RemotingSettings Read(Config application, int maxBytes)
    {
        if (application.GetConfig(Section) is not { IsEmpty: false } tcp)
        {
            return new RemotingSettings();
        }

        RefuseOthers(tcp);
        if (tcp.GetByteSize("maximum-frame-size", 0) > maxBytes)
        {
            throw new MisconfiguredException($"{Section}.maximum-frame-size is too large: a message between nodes has at most {maxBytes} bytes.");
        }

        var publicPort = ReadPort(tcp, "public-port");
        return new RemotingSettings(ReadHost(tcp, "hostname"), ReadPort(tcp, "port"), ReadHost(tcp, "public-hostname"), publicPort == 0 ? null : publicPort);
    }

    /// <summary>Checks that the settings agree with the address of a member, which is its peer URL.</summary>
    /// <exception cref="MisconfiguredException">They name another address.</exception>
    public void RequireAdvertised(Uri peerUrl)
    {
        var host = PublicHost ?? Host;
        var port = PublicPort ?? Port;
        var isOtherHost = host is not null && !NodeEndpoint.IsWildcard(host) && host != peerUrl.Host;
        if (isOtherHost || (port > 0 && port != peerUrl.Port))
        {
            throw new MisconfiguredException(
                $"WithRemoting ({Section}) names another address than {peerUrl.Authority}. A member's actor system is reached at its peer URL: "
                    + "leave WithRemoting out, and set kv.peer.listen-urls and kv.peer.advertise-urls.");
        }
    }

    private static void RefuseOthers(Config tcp)
    {
        if (tcp.GetBoolean("enable-ssl"))
        {
            throw new MisconfiguredException(
                $"{Section}.enable-ssl does not apply to the connections between nodes: set the certificates in KvClusterOptions, or kv.peer.tls in a member.");
        }

        var defaults = ConfigurationFactory.FromResource<RemoteSettings>("Akka.Remote.Configuration.Remote.conf").GetConfig(Section);
        foreach (var (key, value) in tcp.AsEnumerable())
        {
            var hasNoEffect = key is "enable-ssl" or "ssl" || $"{value}" == $"{defaults.GetValue(key)}";
            if (!hasNoEffect && !_honoured.Contains(key))
            {
                throw new MisconfiguredException($"{Section}.{key} does not apply, because the nodes do not connect through DotNetty: remove it.");
            }
        }
    }

    private static string? ReadHost(Config tcp, string key)
    {
        if (tcp.GetString(key, "") is not { Length: > 0 } host)
        {
            return null;
        }

        return Uri.CheckHostName(host) == UriHostNameType.Unknown
            ? throw new MisconfiguredException($"{Section}.{key} is \"{host}\": it must be a host name or an IP address.")
            : new UriBuilder { Host = host }.Uri.Host;
    }

    private static int? ReadPort(Config tcp, string key)
    {
        if (tcp.GetString(key, "") is not { Length: > 0 } text)
        {
            return null;
        }

        return ushort.TryParse(text, CultureInfo.InvariantCulture, out var port)
            ? port
            : throw new MisconfiguredException($"{Section}.{key} is \"{text}\": it must be a port from 0 to 65535.");
    }
}
