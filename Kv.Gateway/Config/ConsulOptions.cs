using System.Net;

namespace Kv.Gateway.Config;

/// <summary>
/// Listeners of the Consul API: <c>--enable-consul</c> and related flags. The other settings are in <see cref="Actors.Settings.ConsulSettings"/>.
/// </summary>
/// <param name="ListenUrls">URLs of the HTTP API; at least one.</param>
/// <param name="DnsAddress">Address of the DNS server; null when DNS is off.</param>
public sealed record ConsulOptions(IReadOnlyList<KvUrl> ListenUrls, IPEndPoint? DnsAddress = null)
{
    /// <summary>HTTP and DNS ports of the first member of a trial cluster. Each further member adds ten.</summary>
    internal const int FirstPort = 8500, FirstDnsPort = 8600;

    /// <summary>Reads the flags.</summary>
    /// <param name="flags">All flags.</param>
    /// <returns>Null when the API is off.</returns>
    internal static ConsulOptions? Read(FlagValues flags) =>
        flags.IsTrue("enable-consul") ? new ConsulOptions(flags.Urls("listen-consul-urls"), ReadDnsAddress(flags)) : null;

    /// <summary>Validates the DNS address; returns the error, or null.</summary>
    internal static string? CheckDnsAddress(FlagValues flags) =>
        flags.Text("listen-consul-dns") is { Length: > 0 } text && ReadDnsAddress(flags) is null
            ? $"invalid value \"{text}\" for --listen-consul-dns: it must be IP:PORT, or empty"
            : null;

    private static IPEndPoint? ReadDnsAddress(FlagValues flags) =>
        flags.Text("listen-consul-dns") is var text && text.Contains(':') && IPEndPoint.TryParse(text, out var address)
            && (address.Port > 0 || text.EndsWith(":0", StringComparison.Ordinal)) ? address : null;
}
