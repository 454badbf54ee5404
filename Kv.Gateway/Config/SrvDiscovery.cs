using System.Net;
using Kv.Actors.Membership;

namespace Kv.Gateway.Config;

/// <summary>The members at the first start, as found by DNS.</summary>
/// <param name="Cluster">All members. The others are named by numbers until they publish their names.</param>
/// <param name="Own">This member's peer URLs as the records spell them. It must advertise these, even if its own flags spell them differently.</param>
public sealed record DiscoveredCluster(IReadOnlyList<InitialMember> Cluster, IReadOnlyList<string> Own);

/// <summary>Finds the members of a cluster by DNS SRV records (<c>--discovery-srv</c>), as etcd does.</summary>
/// <remarks>
/// Source: docs/reference/semantics/membership.md §5. Records of <c>_etcd-server-ssl._tcp.DOMAIN</c> give https URLs, and records of
/// <c>_etcd-server._tcp.DOMAIN</c> give http URLs. The record that resolves to this member's address gets this member's name.
/// </remarks>
public static class SrvDiscovery
{
    /// <summary>HOCON key of the DNS server, for which etcd has no flag.</summary>
    public const string ServerKey = "kv.cluster.dns-server";

    /// <summary>Parses the address of the DNS server; null for the system's.</summary>
    /// <exception cref="FormatException">The text is not ADDRESS or ADDRESS:PORT.</exception>
    public static IPEndPoint? ReadServer(string? text) => string.IsNullOrEmpty(text) ? null
        : !IPEndPoint.TryParse(text, out var server) ? throw new FormatException($"{ServerKey} is \"{text}\": it must be ADDRESS or ADDRESS:PORT")
        : server.Port == 0 ? new IPEndPoint(server.Address, 53) : server;

    /// <summary>Looks up the members.</summary>
    /// <param name="names">The DNS resolver.</param>
    /// <param name="suffix">Suffix of the service names; empty for none.</param>
    /// <param name="name">This member's name.</param>
    /// <param name="advertised">This member's peer URLs.</param>
    /// <exception cref="IOException">No records were found, or none is this member's; the message says which.</exception>
    public static async Task<DiscoveredCluster> FindAsync(
        IDnsSrvResolver names, string domain, string suffix, string name, IReadOnlyList<KvUrl> advertised)
    {
        var own = new Dictionary<(IPAddress, int), KvUrl>();
        foreach (var url in advertised)
        {
            foreach (var address in await names.AddressesAsync(url.Host).ConfigureAwait(false))
            {
                own[(address, url.Port)] = url;
            }
        }

        var tail = suffix.Length > 0 ? $"-{suffix}" : "";
        var search = new Search(names, name, own);
        await search.AddAsync("https", $"etcd-server-ssl{tail}", domain).ConfigureAwait(false);
        await search.AddAsync("http", $"etcd-server{tail}", domain).ConfigureAwait(false);
        if (search.Found.Count == 0)
        {
            throw new IOException(string.Join("; ", search.Problems));
        }

        var cluster = InitialCluster.Parse(search.Found);
        return cluster.FirstOrDefault(member => member.Name == name) is { } self
            ? new DiscoveredCluster(cluster, self.PeerUrls)
            : throw new IOException($"cannot find local etcd member \"{name}\" in SRV records");
    }

    private sealed class Search(IDnsSrvResolver names, string name, Dictionary<(IPAddress, int), KvUrl> own)
    {
        private int _nameless;

        public List<string> Found { get; } = [];

        public List<string> Problems { get; } = [];

        public async Task AddAsync(string scheme, string service, string domain)
        {
            string? problem = "no such host";
            var before = Found.Count;
            try
            {
                foreach (var record in await names.ServicesAsync($"_{service}._tcp.{domain}").ConfigureAwait(false))
                {
                    problem = await AddAsync(scheme, service, record).ConfigureAwait(false) ?? problem;
                }
            }
            catch (IOException unanswered)
            {
                problem = unanswered.Message;
            }

            if (Found.Count == before)
            {
                Problems.Add($"error querying DNS SRV records for _{service} {problem}");
            }
        }

        private async Task<string?> AddAsync(string scheme, string service, SrvRecord record)
        {
            var url = new KvUrl(scheme, record.Host, record.Port);
            var addresses = await names.AddressesAsync(record.Host).ConfigureAwait(false);
            if (addresses.Count == 0)
            {
                return $"lookup {record.Host}: no such host";
            }

            var mine = addresses.Select(address => own.GetValueOrDefault((address, record.Port))).FirstOrDefault(static found => found is not null);
            if (mine is not null && mine.Scheme != scheme)
            {
                return $"bootstrap at {url} from DNS for {service} has scheme mismatch with expected peer {mine}";
            }

            Found.Add($"{(mine is null ? (_nameless++).ToString(System.Globalization.CultureInfo.InvariantCulture) : name)}={url}");
            return null;
        }
    }
}
